namespace Loom.Raft.Consensus;

/// <summary>
/// A set of members as bits. Positions move when the members change, so bits mean nothing without their configuration.
/// </summary>
/// <param name="Among">Gives the positions, as <see cref="Quorums.CommitQuorum"/> does.</param>
/// <param name="Bits">One for each member of the set.</param>
internal readonly record struct VoterBits(Configuration Among, ulong Bits)
{
    public bool Contains(MemberId id) => Bits != 0 && (Bits & BitOf(id, Among)) != 0;

    /// <summary>0: the configuration does not have this member.</summary>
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
