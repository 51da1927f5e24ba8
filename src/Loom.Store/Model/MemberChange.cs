using Loom.Raft;

namespace Loom.Administration;

/// <summary>
/// A change to one member. Creating it does nothing: pass it to <see cref="ILoomCluster.ChangeMembersAsync"/> or
/// <see cref="ILoomCluster.PreviewMemberChanges"/>.
/// </summary>
public sealed class MemberChange
{
    private readonly MemberStep step;

    private MemberChange(MemberStep step) => this.step = step;

    /// <summary>The member that is changed. For <see cref="Add"/> it is the id that the new member will have.</summary>
    public MemberId MemberId => step.Id;

    /// <summary>
    /// Adds a member. Its id is chosen now, so a retry with the same object never adds a second member.
    /// </summary>
    /// <param name="name">The name of the member, unique in the cluster. If it is empty, the member reports its name
    /// when it connects.</param>
    /// <param name="peerUrls">Where the other members reach it, such as <c>http://10.0.0.4:2380</c>.</param>
    /// <param name="datacenter">Where it runs. By default the member reports that when it connects.</param>
    /// <param name="role">By default <see cref="MemberRole.Joining"/>, which becomes a voter once it has the data. A
    /// <see cref="MemberRole.Standby"/> or a <see cref="MemberRole.Learner"/> votes only after a promotion. </param>
    public static MemberChange Add(
        string name,
        IReadOnlyList<string> peerUrls,
        string datacenter = "",
        MemberRole role = MemberRole.Joining
    )
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(peerUrls);
        ArgumentNullException.ThrowIfNull(datacenter);
        return new(MemberStep.Add(RaftNode.NewMemberId(), name, datacenter, role, [.. peerUrls]));
    }

    /// <summary>Makes a learner or a standby a voter. It must have caught up with the leader.</summary>
    public static MemberChange Promote(MemberId member) => new(MemberStep.Promote(member));

    /// <summary>Makes a voter a standby, which still serves reads but no longer votes.</summary>
    public static MemberChange Demote(MemberId member) => new(MemberStep.Demote(member));

    /// <summary>Removes a member from the cluster for good.</summary>
    public static MemberChange Remove(MemberId member) => new(MemberStep.Remove(member));

    /// <summary>Replaces the addresses at which the other members reach a member.</summary>
    public static MemberChange UpdatePeerUrls(MemberId member, IReadOnlyList<string> peerUrls)
    {
        ArgumentNullException.ThrowIfNull(peerUrls);
        return new(MemberStep.Update(member, [.. peerUrls]));
    }

    /// <summary>Describes the change for a log, such as "Promote 8e9e05c52164694d".</summary>
    public override string ToString() => $"{step.Kind} {step.Id}";

    internal static MembershipChange Combine(IReadOnlyList<MemberChange> changes, string? acceptRisk)
    {
        ArgumentNullException.ThrowIfNull(changes);
        return new MembershipChange([.. changes.Select(change => change.step)]) { AcceptRisk = acceptRisk };
    }
}
