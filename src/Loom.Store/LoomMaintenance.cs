using System.Diagnostics;
using System.Globalization;
using System.Text;
using Loom.Raft;
using Loom.Store.Access;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Replica;

namespace Loom.Administration;

/// <summary>Implements <see cref="ILoomMaintenance"/> for one caller.</summary>
internal sealed class LoomMaintenance(CallerAccess access) : ILoomMaintenance
{
    private static readonly TimeSpan EraseTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan ErasePause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan TrimPause = TimeSpan.FromMilliseconds(20);

    public async Task<Revision> CompactAsync(
        Revision revision,
        bool waitUntilFreed = false,
        CancellationToken cancellationToken = default
    )
    {
        ProposalResult response = await access
            .ProposeAsync(new CompactCommand(revision.Number), cancellationToken)
            .ConfigureAwait(false);
        if (waitUntilFreed)
        {
            await TrimAsync(revision, cancellationToken).ConfigureAwait(false);
        }

        return new Revision(response.Outcome.Revision);
    }

    public async Task<EraseReport> EraseAsync(
        Revision revision = default,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default
    )
    {
        long start = Stopwatch.GetTimestamp();
        (long erased, long began) = await BeginEraseAsync(revision, cancellationToken).ConfigureAwait(false);
        while (true)
        {
            EraseReport report = await EraseProgress
                .GatherAsync(access.Replica, erased, began, cancellationToken)
                .ConfigureAwait(false);
            bool isOver =
                timeout != Timeout.InfiniteTimeSpan && Stopwatch.GetElapsedTime(start) >= (timeout ?? EraseTimeout);
            if (isOver || !report.IsUnderWay)
            {
                return report;
            }

            await Task.Delay(ErasePause, cancellationToken).ConfigureAwait(false);
            access.ThrowIfClosed();
        }
    }

    public async Task<(long Erased, long Began)> BeginEraseAsync(Revision revision, CancellationToken cancellationToken)
    {
        await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);

        // The newest revision may be the delete itself, which a compaction would keep. So write a key, to get a later
        // revision.
        string date = access.Replica.Time.GetUtcNow().ToString("O", CultureInfo.InvariantCulture);
        PutCommand mark = new(
            new PutOperation(Encoding.ASCII.GetBytes(EraseTarget.DateKey), Encoding.ASCII.GetBytes(date))
        );
        ProposalResult marked = await access.ProposeAsync(mark, cancellationToken).ConfigureAwait(false);
        long began = marked.Outcome.Revision;
        long erased = await Task.Run(
                () => EraseTarget.Of(access.Replica.Machine.ServingKeys, revision.Number, began),
                cancellationToken
            )
            .ConfigureAwait(false);
        _ = await access
            .ProposeAsync(new CompactCommand(erased) { Erases = true }, cancellationToken)
            .ConfigureAwait(false);
        return (erased, began);
    }

    public async Task<HashResult> ComputeHashAsync(
        Revision revision = default,
        CancellationToken cancellationToken = default
    )
    {
        await CatchUpAsync(cancellationToken).ConfigureAwait(false);
        await access.RequireRootAsync(cancellationToken).ConfigureAwait(false);
        return await access.Replica.Hashes.RunAsync(revision.Number, cancellationToken).ConfigureAwait(false);
    }

    public async Task<Alarm> RaiseAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) =>
        await SetAlarmAsync(kind, member, isActive: true, cancellationToken).ConfigureAwait(false)
        ?? throw new UnreachableException("An alarm that was raised is active.");

    public Task<Alarm?> DisarmAlarmAsync(
        AlarmKind kind,
        MemberId member,
        CancellationToken cancellationToken = default
    ) => SetAlarmAsync(kind, member, isActive: false, cancellationToken);

    public async Task<bool> ResumeAfterRestoreAsync(CancellationToken cancellationToken = default) =>
        await DisarmAlarmAsync(Alarm.RestorePause, MemberId.None, cancellationToken).ConfigureAwait(false) is not null;

    public async Task<Alarm?> SetAlarmAsync(
        AlarmKind kind,
        MemberId member,
        bool isActive,
        CancellationToken cancellationToken
    )
    {
        AlarmCommand command = new(Raises: isActive, new Alarm(kind, member));
        ProposalResult response = await access.ProposeAsync(command, cancellationToken).ConfigureAwait(false);
        if (response.Result is AlarmResult result)
        {
            return result.Alarm;
        }

        // After a retry or a snapshot only the outcome is known, which says whether there was an alarm.
        return response.Outcome.Extra == 0 ? null : command.Alarm;
    }

    public async Task<Stream> OpenBackupAsync(CancellationToken cancellationToken = default)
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
    /// Trims this replica's index until the compacted versions are gone. <see cref="IndexTrimming"/> does the same in
    /// the background, and the applier's lock keeps their steps apart. A snapshot that is being read pauses both.
    /// </summary>
    private async ValueTask TrimAsync(Revision revision, CancellationToken cancellationToken)
    {
        StoreReplica replica = access.Replica;
        while (replica.Machine.Trimming.Done < revision.Number)
        {
            replica.ThrowIfClosed();
            cancellationToken.ThrowIfCancellationRequested();
            bool hasMore = replica.Machine.Trimming.Step(IndexTrimming.StepKeys);
            if (!hasMore)
            {
                await Task.Delay(TrimPause, cancellationToken).ConfigureAwait(false);
            }

            await Task.Yield();
        }
    }

    /// <summary>
    /// Passes a read barrier if there is a quorum, so that the caller is authorized by the newest users and roles.
    /// Without a quorum the member uses those that it has, because a backup must still be possible.
    /// </summary>
    private async ValueTask CatchUpAsync(CancellationToken cancellationToken)
    {
        await access.WaitUntilOpenAsync(cancellationToken).ConfigureAwait(false);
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
}
