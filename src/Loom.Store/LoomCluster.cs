using System.Security.Cryptography;
using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store;

/// <summary>
/// The members of the running cluster, and how they change. Any member takes the calls. Each returns when the change is
/// committed and in force here; writes go on meanwhile. Cancelling a call stops the waiting, not the change.
/// </summary>
/// <remarks>
/// A change takes place in one step, however many members it concerns: the majorities of the voters before and after
/// decide until it is committed. What is done already changes nothing, so a call whose outcome is unknown may be made
/// again.
/// Errors: <see cref="MembershipException"/> where the cluster refuses the change, with the reason; nothing is changed
/// then. <see cref="LoomException"/> as for a write.
/// </remarks>
public sealed partial class LoomCluster
{
    private readonly CallerAccess access;

    internal LoomCluster(CallerAccess access) => this.access = access;

    /// <summary>The members as this replica knows them, sorted by id.</summary>
    public IReadOnlyList<Member> Members => access.Replica.Status.Configuration.Members;

    /// <summary>Asks the members for facts that are not in the store, such as their disks, and answers them.</summary>
    /// <exception cref="LoomException">PermissionDenied: users are enabled, and the caller is not root.</exception>
    public MemberQuestions Questions
    {
        get
        {
            access.RequireRoot();
            return access.Replica.Questions;
        }
    }

    /// <summary>
    /// The token of the cluster, for <see cref="LoomOptions.ClusterToken"/> of a new member. It comes from the data
    /// directory, so this member's options need not have it.
    /// </summary>
    /// <exception cref="LoomException">PermissionDenied: users are enabled, and the caller is not root.</exception>
    public string Token
    {
        get
        {
            access.RequireRoot();
            return access.Replica.ClusterToken?.Invoke() ?? access.Replica.Options.ClusterToken;
        }
    }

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
    public async ValueTask<Member> AddAsync(
        string name,
        IReadOnlyList<string> peerUrls,
        string datacenter = "",
        MemberRole role = MemberRole.Joining,
        CancellationToken cancellationToken = default
    )
    {
        MemberId id = NewId();
        Configuration after = await ChangeAsync(
                new MembershipChange([MemberStep.Add(id, name, datacenter, role, peerUrls)]),
                cancellationToken
            )
            .ConfigureAwait(false);
        return after.Find(id)
            ?? throw new LoomException(
                LoomErrorCode.BadMember,
                $"The new member {id} was removed again by another call."
            );
    }

    /// <summary>Makes a learner or a standby a voter. It must hold nearly all that the leader holds.</summary>
    public async ValueTask PromoteAsync(MemberId member, CancellationToken cancellationToken = default) =>
        await ChangeAsync(new([MemberStep.Promote(member)]), cancellationToken).ConfigureAwait(false);

    /// <summary>Makes a voter a standby: it goes on serving reads, and does not count any more.</summary>
    public async ValueTask DemoteAsync(MemberId member, CancellationToken cancellationToken = default) =>
        await ChangeAsync(new([MemberStep.Demote(member)]), cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Takes a member out. It learns of it and stops; its data directory cannot be used in this cluster any more. A
    /// leader hands over leadership first.
    /// </summary>
    public async ValueTask RemoveAsync(MemberId member, CancellationToken cancellationToken = default) =>
        await ChangeAsync(new([MemberStep.Remove(member)]), cancellationToken).ConfigureAwait(false);

    /// <summary>Says where the other members reach a member from now on.</summary>
    public async ValueTask UpdateAsync(
        MemberId member,
        IReadOnlyList<string> peerUrls,
        CancellationToken cancellationToken = default
    ) => await ChangeAsync(new([MemberStep.Update(member, peerUrls)]), cancellationToken).ConfigureAwait(false);

    /// <summary>
    /// Makes several changes in one step, such as a promotion and a removal, and returns the members then.
    /// </summary>
    public async ValueTask<Configuration> ChangeAsync(
        MembershipChange change,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(change);
        access.ThrowIfClosed();
        if (!access.Trusts)
        {
            // It needs a quorum anyway, so who was root a moment ago is no more, also where that is not applied yet.
            await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
            await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        }

        string steps = string.Join(", ", change.Steps.Select(step => $"{step.Kind} {step.Id}".ToLowerInvariant()));
        access.Replica.Events?.ChangeAsked(CallerAudit.Describe(access), steps);
        await CallerAudit
            .NoteAsync(access, AuditNoteCommand.MembersRequest, steps, cancellationToken)
            .ConfigureAwait(false);
        return await access.Replica.ChangeMembersAsync(change, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// What a change would lead to, as far as this member knows: the members then, and what could be lost. Nothing is
    /// changed.
    /// </summary>
    /// <exception cref="MembershipException">The cluster would refuse the change.</exception>
    public MembershipPreview Preview(MembershipChange change)
    {
        LoomStatus status = access.Replica.Status;
        try
        {
            return MembershipPreview.Of(status.Configuration, change, status.Raft);
        }
        catch (RaftException refused)
        {
            throw Faults.Translate(refused, isWrite: true, CancellationToken.None);
        }
    }

    /// <summary>
    /// The notable events of all members, the oldest first: elections, lost members, snapshots, alarms, starts, stops,
    /// warnings and errors. Each member keeps up to 1,000, also over a restart. The call needs no quorum. The events of a
    /// member that does not answer within two seconds are missing. A store of Loom.Testing has no events.
    /// </summary>
    /// <param name="since">Earlier events are left out. Each member compares it with its own clock.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">PermissionDenied: users are enabled, and the caller is not root.</exception>
    public async Task<IReadOnlyList<LoomEvent>> EventsAsync(
        DateTimeOffset since,
        CancellationToken cancellationToken = default
    )
    {
        access.ThrowIfClosed();
        if (!access.Trusts)
        {
            await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        }

        return access.Replica.Events is { } events
            ? await events.Cluster.GatherAsync(since, cancellationToken).ConfigureAwait(false)
            : [];
    }

    /// <summary>
    /// Who changed what: one record for each committed change, in the order of the commits, from the audit feed of this
    /// member. Where the member may lack changes, a record with <see cref="AuditRecord.IsGap"/> says so. To go on later,
    /// on any member, pass the last <see cref="AuditRecord.Cursor"/> as <see cref="AuditQuery.After"/>.
    /// </summary>
    /// <param name="query">Default null: all that this member keeps.</param>
    /// <param name="cancellationToken">Ends the reading.</param>
    /// <exception cref="LoomException">
    /// While reading. InvalidRequest: <see cref="LoomOptions.AuditRetentionBytes"/> is 0, or the cursor is not valid.
    /// PermissionDenied: users are enabled, and the caller is not root, or no longer. NoQuorum: see
    /// <see cref="AuditQuery.Local"/>. Stopped or Failed: go on at another member.
    /// </exception>
    public IAsyncEnumerable<AuditRecord> AuditAsync(
        AuditQuery? query = null,
        CancellationToken cancellationToken = default
    ) => CallerAudit.ReadAsync(access, query ?? new AuditQuery(), cancellationToken);

    /// <summary>An id that no member ever had.</summary>
    public static MemberId NewId()
    {
        Span<byte> bytes = stackalloc byte[8];
        RandomNumberGenerator.Fill(bytes);
        return new MemberId(BitConverter.ToUInt64(bytes) | 1);
    }
}
