using Loom.Raft;

namespace Loom.Administration;

/// <summary>
/// Lists and changes the members and the settings of a running cluster. Get it from <see cref="ILoomReplica.Cluster"/>
/// on any member.
/// </summary>
/// <remarks>A change returns when it is committed and in force on this member, and the cluster keeps serving writes
/// meanwhile. It needs a quorum, and fails with a <see cref="LoomException"/> as a write does. Once authentication is
/// enabled, only root may make changes.
/// <para>You may repeat a call whose outcome is unknown, because it never takes effect twice. If the first
/// <see cref="AddMemberAsync"/> or <see cref="RemoveMemberAsync"/> took effect, the second is refused, and
/// <see cref="Members"/> shows the result.</para>
/// <para>Only Loom implements this interface. In tests, use the package Loom.Testing.</para></remarks>
public interface ILoomCluster
{
    /// <summary>
    /// The members of the cluster as this replica knows them, sorted by id. Reading them needs no quorum. A member
    /// that is being removed stays in the list until that change is committed, so you may stop it once it is gone here.
    /// </summary>
    IReadOnlyList<LoomMember> Members { get; }

    /// <summary>
    /// The token that a new member needs as its <see cref="LoomOptions.ClusterToken"/>. It is read from the data
    /// directory, so the options of this member need not have it.
    /// </summary>
    /// <exception cref="LoomException">PermissionDenied: authentication is enabled, and the caller is not root.
    /// </exception>
    string ClusterToken { get; }

    /// <summary>
    /// The settings that can change while the cluster runs, such as the quota, as this replica knows them.
    /// </summary>
    IReadOnlyList<ClusterSetting> Settings { get; }

    /// <summary>
    /// Registers a new member. Afterwards, start that member with an empty data directory,
    /// <see cref="LoomOptions.JoinOnly"/>, and an <see cref="LoomOptions.InitialCluster"/> that lists itself and one
    /// existing member. It then copies the data.
    /// </summary>
    /// <param name="name">The name of the member, unique in the cluster. If it is empty, the member reports its name
    /// when it connects.</param>
    /// <param name="peerUrls">Where the other members reach it, such as <c>http://10.0.0.4:2380</c>.</param>
    /// <param name="datacenter">Where it runs. By default the member reports that when it connects.</param>
    /// <param name="role">By default <see cref="MemberRole.Joining"/>, which becomes a voter once it has the data. A
    /// <see cref="MemberRole.Standby"/> or a <see cref="MemberRole.Learner"/> votes only after a promotion.</param>
    /// <param name="cancellationToken">Stops the waiting. The change may still take effect.</param>
    /// <returns>The new member, with its id. The call does not wait until that member runs.</returns>
    /// <exception cref="MembershipException">The cluster refused the change, and nothing was changed. </exception>
    Task<LoomMember> AddMemberAsync(
        string name,
        IReadOnlyList<string> peerUrls,
        string datacenter = "",
        MemberRole role = MemberRole.Joining,
        CancellationToken cancellationToken = default
    );

    /// <summary>Makes a learner or a standby a voter. It must have caught up with the leader.</summary>
    /// <exception cref="MembershipException">The cluster refused the change, and nothing was changed. </exception>
    Task PromoteMemberAsync(MemberId member, CancellationToken cancellationToken = default);

    /// <summary>
    /// Makes a voter a standby, which still serves reads but no longer votes. If the cluster would then survive fewer
    /// failures, use <see cref="ChangeMembersAsync"/> with a reason.
    /// </summary>
    /// <exception cref="MembershipException">The cluster refused the change, and nothing was changed. </exception>
    Task DemoteMemberAsync(MemberId member, CancellationToken cancellationToken = default);

    /// <summary>
    /// Removes a member. It stops, and its data directory cannot be used in this cluster again. A leader transfers its
    /// leadership first. If the cluster would then survive fewer failures, use <see cref="ChangeMembersAsync"/> with a
    /// reason.
    /// </summary>
    /// <exception cref="MembershipException">The cluster refused the change, and nothing was changed. </exception>
    Task RemoveMemberAsync(MemberId member, CancellationToken cancellationToken = default);

    /// <summary>
    /// Replaces the addresses at which the other members reach a member, for example after it has moved.
    /// </summary>
    /// <exception cref="MembershipException">The cluster refused the change, and nothing was changed. </exception>
    Task UpdatePeerUrlsAsync(
        MemberId member,
        IReadOnlyList<string> peerUrls,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Changes several members atomically, for example to promote a standby and remove the voter that it replaces.
    /// </summary>
    /// <param name="changes">At least one change, and at most one for each member.</param>
    /// <param name="acceptRisk">Your reason for a change after which the cluster survives fewer failures, or one
    /// datacenter could acknowledge writes alone. Without a reason such a change is refused. The leader logs the
    /// reason.</param>
    /// <param name="cancellationToken">Stops the waiting. The change may still take effect.</param>
    /// <returns>The members after the changes, sorted by id.</returns>
    /// <exception cref="MembershipException">The cluster refused the change, and nothing was changed. </exception>
    Task<IReadOnlyList<LoomMember>> ChangeMembersAsync(
        IReadOnlyList<MemberChange> changes,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Returns what <see cref="ChangeMembersAsync"/> would lead to, and changes nothing (a dry run). It uses only what
    /// this member knows, so the leader may still refuse the changes.
    /// </summary>
    /// <exception cref="MembershipException">The cluster would refuse the changes.</exception>
    /// <exception cref="LoomException">NoQuorum: this member has no contact with a leader. </exception>
    MemberChangePreview PreviewMemberChanges(IReadOnlyList<MemberChange> changes, string? acceptRisk = null);

    /// <summary>
    /// Changes a setting for all members. The new value outlasts restarts, and overrules the options of the members. A
    /// lower quota or a shorter history drops history for good, so call <see cref="PreviewSettingAsync"/> first. After
    /// a rise of "feature-level", the older version of Loom can no longer run in this cluster.
    /// </summary>
    /// <param name="name">A <see cref="ClusterSetting.Name"/>, such as "quota".</param>
    /// <param name="value">One of <see cref="ClusterSetting.AllowedValues"/>, such as "8GiB".</param>
    /// <param name="acceptRisk">Your reason for a change after which the cluster survives fewer failures, or one
    /// datacenter could acknowledge writes alone. Without a reason such a change is refused. The leader logs the
    /// reason.</param>
    /// <param name="cancellationToken">Stops the waiting. The change may still take effect.</param>
    /// <returns>The old value, the new value, and the effect of the change.</returns>
    /// <exception cref="LoomException">InvalidRequest: the name or the value is wrong. PermissionDenied: authentication
    /// is enabled, and the caller is not root.</exception>
    /// <exception cref="MembershipException">The cluster refused the placement goal or the feature level. </exception>
    Task<SettingChange> ChangeSettingAsync(
        string name,
        string value,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Returns what <see cref="ChangeSettingAsync"/> would do as far as this member knows, and changes nothing (a dry
    /// run).
    /// </summary>
    /// <exception cref="LoomException">InvalidRequest: the name or the value is wrong. NoQuorum: this member has no
    /// contact with a leader.</exception>
    /// <exception cref="MembershipException">The cluster would refuse the change. </exception>
    Task<SettingChange> PreviewSettingAsync(
        string name,
        string value,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    );

    /// <summary>
    /// Makes another voter the leader, and completes when that has happened. Call it on the leader
    /// (<see cref="LoomStatus.IsLeader"/>).
    /// </summary>
    /// <param name="target">The voter that is to lead. By default it is the voter that is most up to date.</param>
    /// <param name="cancellationToken">Stops the waiting. The transfer may still take place.</param>
    /// <exception cref="LoomException">This member is not the leader, or no other member took over within
    /// <see cref="LoomOptions.RequestTimeout"/>. </exception>
    Task TransferLeadershipAsync(MemberId target = default, CancellationToken cancellationToken = default);

    /// <summary>
    /// Does the same as <see cref="ChangeMembersAsync"/> with the types of Loom.Raft, for Loom's own server. It
    /// returns the members to show (<see cref="RaftNodeStatus.Listed"/>).
    /// </summary>
    internal Task<Configuration> ChangeAsync(MembershipChange change, CancellationToken cancellationToken = default);

    /// <summary>
    /// Does the same as <see cref="PreviewMemberChanges"/> with the types of Loom.Raft, for Loom's own server.
    /// </summary>
    internal MembershipPreview Preview(MembershipChange change);
}
