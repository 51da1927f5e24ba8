namespace Loom.Raft.Consensus;

/// <summary>
/// A set of members, with one bit for each position in a configuration. Positions move when the members change, so the
/// bits mean nothing without that configuration.
/// </summary>
/// <param name="Among">The configuration that defines the positions, in the same way as
/// <see cref="Quorums.CommitQuorum"/>.</param>
/// <param name="Bits">Has a bit set for each member of the set.</param>
internal readonly record struct VoterBits(Configuration Among, ulong Bits)
{
    public bool Contains(MemberId id) => Bits != 0 && (Bits & BitOf(id, Among)) != 0;

    /// <summary>
    /// Returns the bit of a member in a configuration, or 0 if the configuration does not have that member.
    /// </summary>
    public static ulong BitOf(MemberId id, Configuration among)
    {
        if (among.Find(id) is null && !among.OutgoingVoters.Contains(id))
        {
            return 0;
        }

        int staying = among.Members.Count(member => member.Id.Value < id.Value);
        int leaving = among.OutgoingVoters.Count(voter => voter.Value < id.Value && among.Find(voter) is null);
        return 1UL << (staying + leaving);
    }
}
