namespace Loom.Raft.Topology;

/// <summary>
/// What may be lost of a configuration while it still elects and commits (E5).
/// Standbys and learners may always be lost: they do not count.
/// </summary>
/// <param name="AnyMembers">Any so many members may be lost, wherever they stand; -1: too many are lost
/// already.</param>
/// <param name="AnyDatacenters">Any so many whole datacenters may be lost; -1 as above.</param>
/// <param name="FurtherMembers">After the loss of any <paramref name="AnyDatacenters"/> datacenters, any so many
/// further members may be lost.</param>
/// <param name="FatalMembers">The counter-example: a smallest set of members without which nothing can be committed,
/// sorted by id.</param>
/// <param name="FatalDatacenters">The same by datacenter, sorted by name.</param>
/// <param name="FatalAfter">A counter-example to one member more than <paramref name="FurtherMembers"/>; null: not even
/// one datacenter may be lost.</param>
internal sealed record PlacementProof(
    int AnyMembers,
    int AnyDatacenters,
    int FurtherMembers,
    IReadOnlyList<MemberId> FatalMembers,
    IReadOnlyList<string> FatalDatacenters,
    Loss? FatalAfter
)
{
    /// <param name="configuration">The configuration, joint or not.</param>
    /// <param name="lost">Members that cannot be counted on already.</param>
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
    /// Greater where more may be lost: datacenters count first, then members after them, then members alone (E7).
    /// </summary>
    public (int, int, int) Rank => (AnyDatacenters, FurtherMembers, AnyMembers);
}

/// <summary>Whole datacenters, and members beside them.</summary>
internal sealed record Loss(IReadOnlyList<string> Datacenters, IReadOnlyList<MemberId> Members);
