using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Replica;

namespace Loom.Administration;

/// <summary>The maintenance calls of one caller.</summary>
internal sealed class LoomMaintenance(CallerAccess access) : ILoomMaintenance
{
    private static readonly TimeSpan TrimPause = TimeSpan.FromMilliseconds(20);

    public async ValueTask<Revision> CompactAsync(
        Revision revision,
        bool physical = false,
        CancellationToken cancellationToken = default
    )
    {
        ProposalResult response = await access
            .ProposeAsync(new CompactCommand(revision.Number), cancellationToken)
            .ConfigureAwait(false);
        if (physical)
        {
            await TrimAsync(revision, cancellationToken).ConfigureAwait(false);
        }

        return new Revision(response.Outcome.Revision);
    }

    public async ValueTask<HashResult> HashAsync(
        Revision revision = default,
        CancellationToken cancellationToken = default
    )
    {
        await CatchUpAsync(cancellationToken).ConfigureAwait(false);
        await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        return await access.Replica.Hashes.RunAsync(revision.Number, cancellationToken).ConfigureAwait(false);
    }

    public ValueTask<Alarm?> RaiseAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) => AlarmAsync(new AlarmCommand(Raises: true, new Alarm(kind, member)), cancellationToken);

    public ValueTask<Alarm?> DisarmAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) => AlarmAsync(new AlarmCommand(Raises: false, new Alarm(kind, member)), cancellationToken);

    public async ValueTask<Stream> OpenBackupAsync(CancellationToken cancellationToken = default)
    {
        await CatchUpAsync(cancellationToken).ConfigureAwait(false);
        await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        LoomBackupStream backup = new(await access.Replica.CaptureAsync(cancellationToken).ConfigureAwait(false));
        access.Replica.Events?.BackupOpened(CallerAudit.Describe(access), backup.Revision);
        await CallerAudit
            .NoteAsync(access, AuditNoteCommand.Backup, $"revision {backup.Revision.Number}", cancellationToken)
            .ConfigureAwait(false);
        return backup;
    }

    /// <summary>
    /// Waits until this replica's index has let go of what was compacted. <see cref="IndexTrimming"/> trims as well: the
    /// machine's lock keeps the steps apart. A snapshot that is being read holds both up.
    /// </summary>
    private async ValueTask TrimAsync(Revision revision, CancellationToken cancellationToken)
    {
        StoreReplica replica = access.Replica;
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
    /// With a quorum, the caller is authorized by the newest users and roles. A member that is alone uses those that
    /// it has, because a backup must still be possible.
    /// </summary>
    private async ValueTask CatchUpAsync(CancellationToken cancellationToken)
    {
        access.ThrowIfClosed();
        if (access.Trusts || access.Replica.Status.Raft is { NoQuorum: true } or { Leader.IsNone: true })
        {
            return;
        }

        try
        {
            await access.BarrierAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (LoomException exception)
            when (exception.Code
                    is LoomErrorCode.NoQuorum
                        or LoomErrorCode.LeaderChanged
                        or LoomErrorCode.DeadlineExceeded
            ) { }
    }

    private async ValueTask<Alarm?> AlarmAsync(AlarmCommand command, CancellationToken cancellationToken)
    {
        ProposalResult response = await access.ProposeAsync(command, cancellationToken).ConfigureAwait(false);
        return response.Result is AlarmResult result ? result.Alarm
            : response.Outcome.Extra == 0 ? null
            : command.Alarm;
    }
}
