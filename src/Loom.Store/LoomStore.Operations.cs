using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Replica;

namespace Loom.Store;

// The calls of an operator: compaction, hashes, alarms, backups, and who leads.
public sealed partial class LoomStore
{
    private static readonly TimeSpan TrimPause = TimeSpan.FromMilliseconds(20);

    /// <inheritdoc/>
    public async ValueTask<Revision> CompactAsync(
        Revision revision,
        bool physical = false,
        CancellationToken cancellationToken = default
    )
    {
        ProposalResult answer = await Access
            .ProposeAsync(new CompactCommand(revision.Number), cancellationToken)
            .ConfigureAwait(false);
        if (physical)
        {
            await TrimAsync(revision, cancellationToken).ConfigureAwait(false);
        }

        return new Revision(answer.Outcome.Revision);
    }

    /// <inheritdoc/>
    public async ValueTask<HashResult> HashAsync(
        Revision revision = default,
        CancellationToken cancellationToken = default
    )
    {
        await CatchUpAsync(cancellationToken).ConfigureAwait(false);
        await Access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        return await Replica.Hashes.RunAsync(revision.Number, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public async ValueTask TransferLeadershipAsync(
        MemberId target = default,
        CancellationToken cancellationToken = default
    )
    {
        Access.ThrowIfClosed();
        if (!Access.Trusts)
        {
            // It needs a quorum anyway, so who was root a moment ago is no more, also where that is not applied yet.
            await Access.BarrierAsync(cancellationToken).ConfigureAwait(false);
            await Access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        }

        await Replica.TransferLeadershipAsync(target, cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public ValueTask<AlarmResult> RaiseAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) => AlarmAsync(new AlarmCommand(Raises: true, new Alarm(kind, member)), cancellationToken);

    /// <inheritdoc/>
    public ValueTask<AlarmResult> DisarmAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) => AlarmAsync(new AlarmCommand(Raises: false, new Alarm(kind, member)), cancellationToken);

    /// <inheritdoc/>
    public async ValueTask<LoomBackupStream> OpenBackupAsync(CancellationToken cancellationToken = default)
    {
        await CatchUpAsync(cancellationToken).ConfigureAwait(false);
        await Access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        LoomBackupStream backup = new(await Replica.CaptureAsync(cancellationToken).ConfigureAwait(false));
        Replica.Events?.BackupOpened(CallerAudit.Describe(Access), backup.Revision);
        await CallerAudit
            .NoteAsync(Access, AuditNoteCommand.Backup, $"revision {backup.Revision.Number}", cancellationToken)
            .ConfigureAwait(false);
        return backup;
    }

    /// <summary>
    /// Waits until this replica's index has let go of what was compacted. <see cref="IndexTrimming"/> trims as well: the
    /// machine's lock keeps the steps apart. A snapshot that is being read holds both up.
    /// </summary>
    private async ValueTask TrimAsync(Revision revision, CancellationToken cancellationToken)
    {
        StoreReplica replica = Replica;
        while (replica.Machine.Trimming.Done < revision.Number)
        {
            replica.ThrowIfClosed();
            cancellationToken.ThrowIfCancellationRequested();
            await (
                replica.Machine.Trimming.Step(IndexTrimming.StepKeys)
                    ? Task.CompletedTask
                    : Task.Delay(TrimPause, cancellationToken)
            ).ConfigureAwait(false);
            await Task.Yield();
        }
    }

    /// <summary>
    /// Lets users and roles be the newest before they judge, where there is a quorum; a member that is alone judges by
    /// what it has, as its backup must be had.
    /// </summary>
    private async ValueTask CatchUpAsync(CancellationToken cancellationToken)
    {
        Access.ThrowIfClosed();
        if (Access.Trusts || Replica.Status.Raft is { NoQuorum: true } or { Leader.IsNone: true })
        {
            return;
        }

        try
        {
            await Access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (LoomException exception)
            when (exception.Code
                    is LoomErrorCode.NoQuorum
                        or LoomErrorCode.LeaderChanged
                        or LoomErrorCode.DeadlineExceeded
            ) { }
    }

    private async ValueTask<AlarmResult> AlarmAsync(AlarmCommand command, CancellationToken cancellationToken)
    {
        ProposalResult answer = await Access.ProposeAsync(command, cancellationToken).ConfigureAwait(false);
        return answer.Result as AlarmResult
            ?? new AlarmResult(new Revision(answer.Outcome.Revision), answer.Outcome.Extra == 0 ? null : command.Alarm);
    }
}
