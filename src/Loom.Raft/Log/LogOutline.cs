using Loom.Raft.Consensus;

namespace Loom.Raft.Log;

/// <summary>
/// A summary of a log at its <see cref="SyncedEnd"/>: everything except the entries themselves. It is stored in the
/// file of the synced end, apart from the segments. So a member with damaged segments still knows its vote, and the
/// term of each entry that it has lost (rule L11).
/// <code>
/// u8 closed | u32 checksum of the last record | i64 term | u64 vote | i64 base | i64 last index
/// i64 commit hint | i64 cluster time
/// u16 runs, each i64 first index | i64 term
/// u16 configurations, each i64 index | u64 XxHash3 of its bytes
/// </code>
/// </summary>
/// <param name="State">The state of the log. In a decoded outline, the configurations have only hashes and no
/// bytes.</param>
/// <param name="Checksum">The checksum of the last record, which seeds the checksum of the next one.</param>
internal readonly record struct LogOutline(StreamState State, uint Checksum)
{
    // Only the newest runs and configurations are stored, so that the outline fits into one block. Entries before them
    // cannot be repaired, only dropped.
    private const int MaxRuns = 128;
    private const int MaxConfigurations = 64;

    /// <summary>True if the member closed its log at this point, so nothing was written after it.</summary>
    public bool IsClosed { get; init; }

    /// <summary>
    /// The index before the first entry that the log really holds. That of <see cref="State"/> is higher if not all
    /// terms or configurations fitted into this summary of the log.
    /// </summary>
    public long BaseIndex { get; init; } = State.BaseIndex;

    public void Encode(WireWriter writer)
    {
        writer.Bool(IsClosed);
        writer.UInt32(Checksum);
        writer.Int64(State.HardState.Term);
        writer.UInt64(State.HardState.Vote.Value);
        writer.Int64(BaseIndex);
        writer.Int64(State.LastIndex);
        writer.Int64(State.CommitHint);
        writer.Int64(State.ClusterTime);
        IReadOnlyList<(long First, long Term)> runs = State.Terms.Runs;
        writer.UInt16(Math.Min(runs.Count, MaxRuns));
        for (int i = Math.Max(0, runs.Count - MaxRuns); i < runs.Count; i++)
        {
            writer.Int64(runs[i].First);
            writer.Int64(runs[i].Term);
        }

        IReadOnlyList<StoredConfiguration> configurations = State.Configurations;
        writer.UInt16(Math.Min(configurations.Count, MaxConfigurations));
        for (int i = Math.Max(0, configurations.Count - MaxConfigurations); i < configurations.Count; i++)
        {
            writer.Int64(configurations[i].Index);
            writer.UInt64(configurations[i].Hash);
        }
    }

    public static LogOutline Decode(ReadOnlySpan<byte> bytes)
    {
        WireReader reader = new(bytes);
        bool isClosed = reader.Bool();
        uint checksum = reader.UInt32();
        HardState hardState = new(reader.Int64(), new MemberId(reader.UInt64()));
        long baseIndex = reader.Int64();
        long lastIndex = reader.Int64();
        long commitHint = reader.Int64();
        long clusterTime = reader.Int64();
        int runs = reader.UInt16();
        TermRuns terms = new(reader.Int64(), reader.Int64());
        while (--runs > 0)
        {
            terms.Append(reader.Int64(), reader.Int64());
        }

        List<StoredConfiguration> configurations = [];
        for (int left = reader.UInt16(); left > 0; left--)
        {
            configurations.Add(new(reader.Int64(), [], reader.UInt64()));
        }

        StreamState state = new(configurations, terms)
        {
            HardState = hardState,
            LastIndex = lastIndex,
            CommitHint = commitHint,
            ClusterTime = clusterTime,
        };
        long known = Math.Max(state.BaseIndex, configurations[0].Index);
        state.MoveBase(known, terms.TermAt(known));
        return new LogOutline(state, checksum) { IsClosed = isClosed, BaseIndex = baseIndex };
    }
}
