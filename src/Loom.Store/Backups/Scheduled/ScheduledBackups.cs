using System.Diagnostics.Metrics;
using Loom.Store.Diagnostics;
using Loom.Store.Replica;
using Loom.Store.State;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Backups;

/// <summary>
/// Takes the scheduled backups of one member, one at a time. It keeps no state apart from the files in the storage, and
/// does not coordinate with the other members (decision 0014). A failure here never makes the member fail.
/// </summary>
internal sealed class ScheduledBackups : IAsyncDisposable
{
    // Sleep in short steps, so that a changed clock or a suspended machine does not delay a backup for long.
    private static readonly TimeSpan LongestStep = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan ShortStep = TimeSpan.FromMilliseconds(250);

    // This is longer than an election, and longer than members that are started together need to find each other.
    private static readonly TimeSpan QuorumTimeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan HangsAfter = TimeSpan.FromHours(1);
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(1);

    private readonly StoreReplica replica;
    private readonly LoomOptions options;
    private readonly GuardedStorage storage;
    private readonly BackupTimes times;
    private readonly TimeProvider time;
    private readonly ILogger log;
    private readonly Meter meter;
    private readonly CancellationTokenSource closing = new();
    private readonly Task running;
    private long lastSuccess;
    private long failures;
    private volatile string? failure;

    // The newest backup of this member. It is null while no attempt has found anything to save.
    private volatile BackupName? newest;

    // The UTC ticks at which the current attempt started, or 0 if none is under way.
    private long attemptBegan;

    private ScheduledBackups(StoreReplica replica)
    {
        this.replica = replica;
        options = replica.Options;
        time = replica.Time;
        storage = BackupSettings.StorageOf(options);
        times = BackupTimes.Parse(options.BackupSchedule)!;
        log = (options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger(BackupEvents.Category);
        meter = CreateMeter();
        replica.BackupProblem = Problem;
        replica.LastBackup = () => newest is { } name ? (name.Time, name.Keys) : null;
        CancellationToken stop = closing.Token;
        running = Task.Run(() => RunAsync(stop));
    }

    /// <summary>
    /// Starts the schedule, or returns null if the options schedule no backups. The caller must have validated the
    /// options.
    /// </summary>
    public static ScheduledBackups? Start(StoreReplica replica) =>
        BackupSettings.AreScheduled(replica.Options) ? new ScheduledBackups(replica) : null;

    /// <summary>
    /// Cancels a running backup. One that hangs in its disk is abandoned, because the member must close.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        await closing.CancelAsync().ConfigureAwait(false);
        await replica
            .DroppedErrors.AwaitAsync(running.WaitAsync(CloseTimeout), "run the backup schedule")
            .ConfigureAwait(false);
        closing.Dispose();
        meter.Dispose();
    }

    /// <summary>
    /// Returns the warning about backups for the member's status, or null if there is none. A folder that hangs raises
    /// no error, so an attempt that has run for over an hour counts too.
    /// </summary>
    private string? Problem() =>
        failure
        ?? (
            Volatile.Read(ref attemptBegan) is > 0 and long began
            && time.GetUtcNow().UtcTicks - began > HangsAfter.Ticks
                ? $"The scheduled backup into {storage.Location} has run for more than an hour. Check that place."
                : null
        );

    private Meter CreateMeter()
    {
        Meter created = StoreMetrics.MeterOf(options.Name, options.DataDirectory);
        _ = created.CreateObservableGauge(
            "loom.backup.last_success_timestamp",
            () => Volatile.Read(ref lastSuccess),
            "s",
            "Unix time at which the last good scheduled backup of this member began, or found nothing to save; 0: there is none."
        );
        _ = created.CreateObservableCounter(
            "loom.backup.failures",
            () => Volatile.Read(ref failures),
            description: "Attempts of scheduled backups that failed since this member started."
        );
        return created;
    }

    private async Task RunAsync(CancellationToken stop)
    {
        Announce();
        while (replica.Status.Raft.ClusterId == 0)
        {
            await Task.Delay(ShortStep, time, stop).ConfigureAwait(false);
        }

        OwnBackups own = new(storage, options, replica.Status.Raft.ClusterId, log);
        BackupName? last = null;
        for (int inRow = 0; ; )
        {
            try
            {
                Volatile.Write(ref attemptBegan, time.GetUtcNow().UtcTicks);
                last ??= await RecallAsync(own, stop).ConfigureAwait(false);
                Volatile.Write(ref attemptBegan, 0);
                await WaitUntilDueAsync(last, stop).ConfigureAwait(false);
                Volatile.Write(ref attemptBegan, time.GetUtcNow().UtcTicks);
                last = await TakeAsync(own, stop).ConfigureAwait(false);
                inRow = 0;
                failure = null;
            }
            catch (Exception exception) when (!stop.IsCancellationRequested)
            {
                failure = $"The last scheduled backup into {storage.Location} failed. {exception.Message}";
                TimeSpan pause = times.PauseAfter(++inRow, time.GetUtcNow());
                log.LogError(
                    BackupEvents.BackupFailed,
                    "The scheduled backup into {Directory} failed. The older backups stay, and this member tries again in {Seconds} s. {Reason}",
                    storage.Location,
                    Math.Ceiling(pause.TotalSeconds),
                    exception.Message
                );
                _ = Interlocked.Increment(ref failures);
                await Task.Delay(pause, time, stop).ConfigureAwait(false);
            }
        }
    }

    private void Announce()
    {
        log.LogInformation(
            BackupEvents.BackupsScheduled,
            "This member writes backups into {Directory} on the schedule '{Schedule}'. It keeps the newest {Keep}, and one for each of {Days} days.",
            options.BackupStorage?.Location ?? Path.GetFullPath(options.BackupDirectory),
            options.BackupSchedule,
            options.BackupKeep,
            options.BackupKeepDays
        );
        if (string.IsNullOrEmpty(options.BackupKeyFile))
        {
            log.LogWarning(
                BackupEvents.BackupsNotEncrypted,
                "The scheduled backups are not encrypted, and they hold every value. To encrypt them, set --backup-key-file (LoomOptions.BackupKeyFile)."
            );
        }
    }

    /// <summary>
    /// Returns this member's newest backup in the storage, and takes it as the last success. It ignores backups dated
    /// in the future, which would silence the alert on the age of the last backup.
    /// </summary>
    private async Task<BackupName?> RecallAsync(OwnBackups own, CancellationToken stop)
    {
        DateTimeOffset now = time.GetUtcNow();
        List<BackupName> backups = await own.ListAsync(stop).ConfigureAwait(false);
        BackupName? last = backups.Where(name => name.Time <= now).MaxBy(name => name.Time);
        Volatile.Write(ref lastSuccess, last?.Time.ToUnixTimeSeconds() ?? 0);
        return newest = last;
    }

    /// <summary>
    /// Waits until a backup is due and no import is running. The first keys of an empty cluster make a backup due at
    /// once, because an import brings all its data in one step.
    /// </summary>
    private async Task WaitUntilDueAsync(BackupName? last, CancellationToken stop)
    {
        bool awaitsKeys = last?.Revision == MachineState.Initial.Revision;
        while (true)
        {
            DateTimeOffset now = time.GetUtcNow();
            StateGeneration state = replica.Machine.Current;
            bool isDue = times.IsDue(last?.Time, now) || (awaitsKeys && state.Revision > last!.Revision);
            if (isDue && state.Import is null)
            {
                return;
            }

            double left = isDue ? double.MaxValue : Math.Ceiling((times.After(last!.Time) - now).TotalMilliseconds);
            TimeSpan step = isDue || awaitsKeys ? ShortStep : LongestStep;
            await Task.Delay(TimeSpan.FromMilliseconds(Math.Min(left, step.TotalMilliseconds)), time, stop)
                .ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Takes one backup, and returns its name. For a cluster to which nothing was ever written, it writes no file, and
    /// only returns the name that the backup would have.
    /// </summary>
    private async Task<BackupName> TakeAsync(OwnBackups own, CancellationToken stop)
    {
        DateTimeOffset began = await CatchUpAsync(stop).ConfigureAwait(false);
        StateGeneration state = replica.Machine.ServingKeys;
        if (newest is null && state.Epoch == 0)
        {
            await EarlierBackups
                .RequireNoneAsync(storage, replica.Status.Raft.ClusterId, options, stop)
                .ConfigureAwait(false);
        }

        long first = MachineState.Initial.Revision;
        if (newest is null && state.Revision == first && state.Auth.State.Users.Count == 0)
        {
            Volatile.Write(ref lastSuccess, began.ToUnixTimeSeconds());
            return own.NameOf(began, first, keys: 0);
        }

        long clock = time.GetTimestamp();
        LoomBackupReport report = await new BackupAttempt(replica, own).RunAsync(began, stop).ConfigureAwait(false);
        Volatile.Write(ref lastSuccess, began.ToUnixTimeSeconds());
        BackupName taken = own.NameOf(began, report.Revision.Number, report.KeyCount);
        newest = taken;
        Log(report, time.GetElapsedTime(clock));
        return taken;
    }

    private void Log(LoomBackupReport report, TimeSpan took)
    {
        if (report.KeyCount == 0)
        {
            log.LogWarning(
                BackupEvents.BackupEmpty,
                "The backup {Path} holds no key. Retention keeps the newest backup that has keys.",
                report.Path
            );
            return;
        }

        log.LogInformation(
            BackupEvents.BackupTaken,
            "The backup {Path} has passed its test restore: revision {Revision}, {Keys} keys, {Bytes} bytes, {Seconds:0.0} s, hash {Hash}.",
            report.Path,
            report.Revision.Number,
            report.KeyCount,
            report.SizeBytes,
            took.TotalSeconds,
            report.Hash
        );
    }

    /// <summary>
    /// Waits until this member has every acknowledged write. A member that is cut off or far behind must write no
    /// backup, because that would look new and push a good one out.
    /// </summary>
    /// <returns>The time at which the member asked the quorum. It may lack writes that were acknowledged after
    /// that.</returns>
    private async Task<DateTimeOffset> CatchUpAsync(CancellationToken stop)
    {
        DateTimeOffset now = time.GetUtcNow();
        TimeSpan timeout = new[] { QuorumTimeout, times.After(now) - now }.Min();
        long since = time.GetTimestamp();
        while (true)
        {
            try
            {
                // A member that has just started knows the cluster's date only once it has heard its quorum (rule T6).
                long asked = time.GetTimestamp();
                await replica.ConfirmAsync(stop).ConfigureAwait(false);
                return time.GetUtcNow() - time.GetElapsedTime(asked);
            }
            catch (LoomException exception) when (time.GetElapsedTime(since) >= timeout)
            {
                throw new IOException(
                    $"This member cannot confirm that it has the newest writes. To save what it has, run loom backup save. {exception.Message}",
                    exception
                );
            }
            catch (LoomException)
            {
                await Task.Delay(ShortStep, time, stop).ConfigureAwait(false);
            }
        }
    }
}
