namespace Loom.Raft.Replica;

/// <summary>
/// Counts the writes that each member has sent to this one as its leader, since this process started.
/// </summary>
internal sealed class WriteOrigins
{
    private readonly Dictionary<MemberId, long> counts = [];

    public IReadOnlyDictionary<MemberId, long> Counts => counts;

    public void Add(MemberId member, int writes) => counts[member] = counts.GetValueOrDefault(member) + writes;
}
