using Loom.Raft;
using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Store.Access;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Loom.Store.Replica;

namespace Loom.Administration;

/// <summary>Implements <see cref="ILoomCluster"/> for one caller.</summary>
internal sealed class LoomCluster(CallerAccess access) : ILoomCluster
{
    public IReadOnlyList<LoomMember> Members => LoomMember.AllOf(access.Replica.Status.Listed);

    public IReadOnlyList<ClusterSetting> Settings
    {
        get
        {
            Configuration cluster = access.Replica.Status.Configuration;
            return [.. SharedSetting.All.Select(one => one.Describe(cluster, access.Replica.Options))];
        }
    }

    /// <summary>
    /// The RPC channel by which members ask each other for facts that are not in the store, such as the state of their
    /// disks.
    /// </summary>
    /// <exception cref="LoomException">PermissionDenied, if authentication is enabled and the caller is not
    /// root.</exception>
    public MemberRpc Rpc
    {
        get
        {
            access.RequireRoot();
            return access.Replica.Rpc;
        }
    }

    public string ClusterToken
    {
        get
        {
            access.RequireRoot();
            return access.Replica.ClusterToken?.Invoke() ?? access.Replica.Options.ClusterToken;
        }
    }

    public async Task<LoomMember> AddMemberAsync(
        string name,
        IReadOnlyList<string> peerUrls,
        string datacenter = "",
        MemberRole role = MemberRole.Joining,
        CancellationToken cancellationToken = default
    )
    {
        MemberChange add = MemberChange.Add(name, peerUrls, datacenter, role);
        IReadOnlyList<LoomMember> after = await ChangeMembersAsync([add], null, cancellationToken)
            .ConfigureAwait(false);
        return after.FirstOrDefault(member => member.Id == add.MemberId)
            ?? throw new LoomException(
                LoomErrorCode.InvalidMember,
                $"The new member {add.MemberId} was removed again by another call."
            );
    }

    public Task PromoteMemberAsync(MemberId member, CancellationToken cancellationToken = default) =>
        ChangeMembersAsync([MemberChange.Promote(member)], null, cancellationToken);

    public Task DemoteMemberAsync(MemberId member, CancellationToken cancellationToken = default) =>
        ChangeMembersAsync([MemberChange.Demote(member)], null, cancellationToken);

    public Task RemoveMemberAsync(MemberId member, CancellationToken cancellationToken = default) =>
        ChangeMembersAsync([MemberChange.Remove(member)], null, cancellationToken);

    public Task UpdatePeerUrlsAsync(
        MemberId member,
        IReadOnlyList<string> peerUrls,
        CancellationToken cancellationToken = default
    ) => ChangeMembersAsync([MemberChange.UpdatePeerUrls(member, peerUrls)], null, cancellationToken);

    public async Task<IReadOnlyList<LoomMember>> ChangeMembersAsync(
        IReadOnlyList<MemberChange> changes,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    )
    {
        MembershipChange change = MemberChange.Combine(changes, acceptRisk);
        return LoomMember.AllOf(await ChangeAsync(change, cancellationToken).ConfigureAwait(false));
    }

    public MemberChangePreview PreviewMemberChanges(IReadOnlyList<MemberChange> changes, string? acceptRisk = null)
    {
        MembershipPreview preview = Preview(MemberChange.Combine(changes, acceptRisk));
        return new MemberChangePreview
        {
            Members = LoomMember.AllOf(preview.Configuration),
            FaultTolerance = preview.Placement,
        };
    }

    public async Task<Configuration> ChangeAsync(MembershipChange change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        await RequireRootAsync(cancellationToken).ConfigureAwait(false);
        string steps = string.Join(", ", change.Steps.Select(step => $"{step.Kind} {step.Id}".ToLowerInvariant()));
        access.Replica.Events?.ChangeAsked(CallerAudit.Describe(access), "the members", steps);
        await CallerAudit
            .NoteAsync(access, AuditNoteCommand.MembersRequest, steps, cancellationToken)
            .ConfigureAwait(false);
        Configuration inForce = await access
            .Replica.ChangeMembersAsync(change, cancellationToken)
            .ConfigureAwait(false);

        // A member that has removed itself never gets the entry that ends the change. For any other member, the
        // configuration in force may already be that of the next change, which is not committed.
        LoomStatus status = access.Replica.Status;
        MemberId[] removed =
        [
            .. change.Steps.Where(step => step.Kind == MemberStepKind.Remove).Select(step => step.Id),
        ];
        return removed.Contains(status.MemberId)
            ? inForce with
            {
                Members = [.. inForce.Members.ExceptBy(removed, member => member.Id)],
                OutgoingVoters = [],
            }
            : status.Listed;
    }

    public MembershipPreview Preview(MembershipChange change)
    {
        LoomStatus status = access.Replica.Status;
        try
        {
            return MembershipPreview.Of(status.Configuration, change, status.Raft);
        }
        catch (RaftException refused)
        {
            throw NodeErrors.Translate(refused, isWrite: true, CancellationToken.None);
        }
    }

    public async Task<SettingChange> ChangeSettingAsync(
        string name,
        string value,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    )
    {
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        SettingRequest request = new(name, value, access.Replica.Options);
        await RequireRootAsync(cancellationToken).ConfigureAwait(false);

        // The result reports the previous value, so this replica must be up to date.
        await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        LoomStatus before = access.Replica.Status;
        MembershipChange change = request.ChangeOf(before.Configuration, acceptRisk);
        string asked = $"{name}={change.Setting?.Value}";
        access.Replica.Events?.ChangeAsked(CallerAudit.Describe(access), "a setting", asked);
        await CallerAudit
            .NoteAsync(access, AuditNoteCommand.SettingRequest, asked, cancellationToken)
            .ConfigureAwait(false);
        try
        {
            await RequireObserversFollowAsync(change, cancellationToken).ConfigureAwait(false);
            await access.Replica.ChangeMembersAsync(change, cancellationToken).ConfigureAwait(false);
        }
        catch (MembershipException refused)
        {
            throw request.Refusal(refused);
        }

        return request.ResultOf(before);
    }

    public async Task<SettingChange> PreviewSettingAsync(
        string name,
        string value,
        string? acceptRisk = null,
        CancellationToken cancellationToken = default
    )
    {
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        SettingRequest request = new(name, value, access.Replica.Options);
        LoomStatus status = access.Replica.Status;
        try
        {
            MembershipChange change = request.ChangeOf(status.Configuration, acceptRisk);
            _ = Preview(change);
            await RequireObserversFollowAsync(change, cancellationToken).ConfigureAwait(false);
        }
        catch (MembershipException refused)
        {
            throw request.Refusal(refused);
        }

        return request.ResultOf(status);
    }

    public async Task TransferLeadershipAsync(MemberId target = default, CancellationToken cancellationToken = default)
    {
        await RequireRootAsync(cancellationToken).ConfigureAwait(false);
        await access.Replica.TransferLeadershipAsync(target, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Refuses to raise the feature level while an observer runs an older version. The leader does not know the
    /// observers, so its own check covers only the members (rule O7).
    /// </summary>
    private async ValueTask RequireObserversFollowAsync(MembershipChange change, CancellationToken cancellationToken)
    {
        if (change.Setting is not (ClusterSettings.Level, _))
        {
            return;
        }

        StoreReplica replica = access.Replica;
        int level = Preview(change).Configuration.FeatureLevel;
        if (
            level > replica.Status.Configuration.FeatureLevel
            && await ObserverLevel
                .ObstacleAsync(replica.Rpc, level, replica.Options.RequestTimeout / 2, cancellationToken)
                .ConfigureAwait(false)
                is { } obstacle
        )
        {
            throw NodeErrors.Translate(
                new MembershipRefusedException(MembershipRefusal.OlderVersion, obstacle),
                isWrite: true,
                cancellationToken
            );
        }
    }

    private async ValueTask RequireRootAsync(CancellationToken cancellationToken)
    {
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
        access.ThrowIfClosed();
        if (!access.Trusts)
        {
            // These calls need a quorum anyway. So catch up first, and refuse a user who has just lost the role root.
            await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
            await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        }
    }
}
