namespace Loom.Raft.Topology;

/// <summary>
/// Says how many members and datacenters a configuration can lose while it still elects and commits, with
/// counter-examples for one more (rule E5). Standbys and learners may always be lost, because they count for no quorum.
/// </summary>
/// <param name="AnyMembers">How many members may be lost, whichever they are. It is -1 if too many are already
/// lost.</param>
/// <param name="AnyDatacenters">How many whole datacenters may be lost, whichever they are. It is -1 if too many
/// members are already lost.</param>
/// <param name="FurtherMembers">How many further members may be lost after the loss of any
/// <paramref name="AnyDatacenters"/> datacenters.</param>
/// <param name="FatalMembers">A smallest set of members without which nothing can be committed, sorted by id.</param>
/// <param name="FatalDatacenters">A smallest set of datacenters without which nothing can be committed, sorted by
/// name.</param>
/// <param name="FatalAfter">A fatal loss of <paramref name="AnyDatacenters"/> datacenters and one member more than
/// <paramref name="FurtherMembers"/>. It is null if not even one datacenter may be lost.</param>
internal sealed record PlacementProof(
    int AnyMembers,
    int AnyDatacenters,
    int FurtherMembers,
    IReadOnlyList<MemberId> FatalMembers,
    IReadOnlyList<string> FatalDatacenters,
    Loss? FatalAfter
)
{
    /// <summary>Computes which losses a configuration survives.</summary>
    /// <param name="configuration">The configuration, which may be joint.</param>
    /// <param name="lost">The members that are already unavailable.</param>
    public static PlacementProof Of(Configuration configuration, params IReadOnlyCollection<MemberId> lost)
    {
        LossSearch losses = new(configuration);
        MemberId[] members = losses.FatalMembers(lost);
        string[] datacenters = losses.FatalDatacenters(lost);
        Loss? after = datacenters.Length > 1 ? losses.FatalAfterDatacenters(datacenters.Length - 1, lost) : null;
        return new PlacementProof(
            members.Length - 1,
            datacenters.Length - 1,
            after is null ? 0 : after.Members.Count - 1,
            members,
            datacenters,
            after
        );
    }

    public bool ToleratesLessThan(PlacementProof other) => Rank.CompareTo(other.Rank) < 0;

    /// <summary>
    /// A value by which proofs are compared. It is greater if more may be lost: datacenters count first, then further
    /// members after those, and then members alone (rule E7).
    /// </summary>
    public (int, int, int) Rank => (AnyDatacenters, FurtherMembers, AnyMembers);
}

/// <summary>A set of failures: whole datacenters, and single members in addition.</summary>
internal sealed record Loss(IReadOnlyList<string> Datacenters, IReadOnlyList<MemberId> Members);
