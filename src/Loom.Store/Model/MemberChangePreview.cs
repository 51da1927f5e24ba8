namespace Loom.Administration;

/// <summary>
/// What the cluster would look like after some changes of its members
/// (<see cref="ILoomCluster.PreviewMemberChanges"/>).
/// </summary>
public sealed record MemberChangePreview
{
    internal MemberChangePreview(IReadOnlyList<LoomMember> members, string faultTolerance)
    {
        Members = members;
        FaultTolerance = faultTolerance;
    }

    /// <summary>
    /// The members after the changes, sorted by id. A new member that is to vote is still
    /// <see cref="MemberRole.Joining"/>.
    /// </summary>
    public IReadOnlyList<LoomMember> Members { get; }

    /// <summary>
    /// Which failures the cluster would survive, as text for people, such as "You can lose any one datacenter."
    /// </summary>
    public string FaultTolerance { get; }
}
