using Loom.Raft;

namespace Loom.Administration;

/// <summary>
/// The members and the settings of the running cluster, and how they change. Any member takes the calls. Each returns
/// when the change is committed and in force here; writes go on meanwhile. Cancelling a call stops the waiting, not the
/// change.
/// </summary>
/// <remarks>
/// A change takes place in one step, however many members it concerns: the majorities of the voters before and after
/// decide until it is committed. A call whose outcome is unknown may be made again, and never takes effect twice.
/// If the first <see cref="AddAsync"/> or <see cref="RemoveAsync"/> took effect, the second is refused with
/// <see cref="LoomErrorCode.InvalidMember"/>. <see cref="Members"/> then shows the result.
/// Errors: <see cref="MembershipException"/> where the cluster refuses the change, with the reason; nothing is changed
/// then. <see cref="LoomException"/> as for a write.
/// Later versions may add members to this interface.
/// </remarks>
public interface ILoomCluster
{
    /// <summary>The members as this replica knows them, sorted by id.</summary>
    IReadOnlyList<Member> Members { get; }

    /// <summary>
    /// The token of the cluster, for <see cref="LoomOptions.ClusterToken"/> of a new member. It comes from the data
    /// directory, so this member's options need not have it.
    /// </summary>
    /// <exception cref="LoomException">PermissionDenied: users are enabled, and the caller is not root.</exception>
    string Token { get; }

    /// <summary>
    /// Makes a place for a new member, and returns it. Then start the member with an empty data directory,
    /// <see cref="LoomOptions.JoinOnly"/>, and a list that holds itself and an address of the cluster. It copies the
    /// data, and then becomes a voter by itself.
    /// </summary>
    /// <param name="name">Its name, unique in the cluster. Empty: it brings its own.</param>
    /// <param name="peerUrls">Where the other members reach it, such as <c>http://10.0.0.4:2380</c>.</param>
    /// <param name="datacenter">Where it stands. Empty, the default: it says so itself.</param>
    /// <param name="role"><see cref="MemberRole.Joining"/>, the default: it becomes a voter.
    /// <see cref="MemberRole.Standby"/>: it serves reads and does not vote. <see cref="MemberRole.Learner"/>: it waits
    /// for <see cref="PromoteAsync"/>.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    ValueTask<Member> AddAsync(
        string name,
        IReadOnlyList<string> peerUrls,
        string datacenter = "",
        MemberRole role = MemberRole.Joining,
        CancellationToken cancellationToken = default
    );

    /// <summary>Makes a learner or a standby a voter. It must hold nearly all that the leader holds.</summary>
    ValueTask PromoteAsync(MemberId member, CancellationToken cancellationToken = default);

    /// <summary>Makes a voter a standby: it goes on serving reads, and does not count any more.</summary>
    ValueTask DemoteAsync(MemberId member, CancellationToken cancellationToken = default);

    /// <summary>
    /// Takes a member out. It learns of it and stops; its data directory cannot be used in this cluster any more. A
    /// leader hands over leadership first.
    /// </summary>
    ValueTask RemoveAsync(MemberId member, CancellationToken cancellationToken = default);

    /// <summary>Says where the other members reach a member from now on.</summary>
    ValueTask UpdateAsync(
        MemberId member,
        IReadOnlyList<string> peerUrls,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Makes several changes in one step, such as a promotion and a removal, and returns the members then.
    /// </summary>
    ValueTask<Configuration> ChangeAsync(MembershipChange change, CancellationToken cancellationToken = default);

    /// <summary>
    /// What a change would lead to, as far as this member knows: the members then, and what could be lost. Nothing is
    /// changed.
    /// </summary>
    /// <exception cref="MembershipException">The cluster would refuse the change.</exception>
    MembershipPreview Preview(MembershipChange change);

    /// <summary>The settings of the cluster as this replica knows them. The options gave them their first values.</summary>
    IReadOnlyList<ClusterSetting> Settings { get; }

    /// <summary>
    /// Changes a setting for all members. The value is in the log, so it outlives restarts and overrules the members'
    /// options. A lower quota or a shorter history drops history for good: see <see cref="PreviewSettingAsync"/> first.
    /// A higher "feature-level" ends an upgrade, and the way back to the older version.
    /// </summary>
    /// <param name="name">A <see cref="ClusterSetting.Name"/>, such as "quota".</param>
    /// <param name="value">As <see cref="ClusterSetting.Allowed"/> says, such as "8GiB".</param>
    /// <param name="acceptRisk">A placement goal with which less may be lost is refused without a reason. So is one with
    /// which one datacenter could acknowledge writes alone. The reason goes into the log of the leader.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">InvalidRequest: the name or the value is wrong. PermissionDenied: users are
    /// enabled, and the caller is not root.</exception>
    /// <exception cref="MembershipException">The cluster refuses the placement goal, or the feature level.</exception>
    ValueTask<SettingChange> ChangeSettingAsync(
        string name,
        string value,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>What <see cref="ChangeSettingAsync"/> would do, as far as this member knows. Nothing is changed.</summary>
    /// <exception cref="LoomException">InvalidRequest: the name or the value is wrong. NoQuorum: this member hears no
    /// leader.</exception>
    /// <exception cref="MembershipException">The cluster would refuse the change.</exception>
    ValueTask<SettingChange> PreviewSettingAsync(
        string name,
        string value,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Hands leadership to another voter: the one with this id, or by default the one that holds most of the log. Only
    /// on the leader. Completes when another member leads; fails when it did not come to that within
    /// <see cref="LoomOptions.RequestTimeout"/>. Cancelling stops the waiting, not the hand-over.
    /// </summary>
    ValueTask TransferLeadershipAsync(MemberId target = default, CancellationToken cancellationToken = default);
}
