namespace Loom.Administration;

/// <summary>
/// What the cluster would look like after some changes of its members
/// (<see cref="ILoomCluster.PreviewMemberChanges"/>).
/// </summary>
public sealed record MemberChangePreview
{
    /// <summary>
    /// The members after the changes, sorted by id. A new member that is to vote is still
    /// <see cref="MemberRole.Joining"/>.
    /// </summary>
    public required IReadOnlyList<LoomMember> Members { get; init; }

    /// <summary>
    /// Which failures the cluster would survive, as text for people, such as "You can lose any one datacenter."
    /// </summary>
    public required string FaultTolerance { get; init; }
}
