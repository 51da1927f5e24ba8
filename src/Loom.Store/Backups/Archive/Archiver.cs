using System.Diagnostics;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Replica;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>
/// Runs the continuous backup on one member. Each second it either checks that another member writes the archive, or
/// appends the new entries itself. All its lasting state is in the storage, and no failure here reaches the member.
/// </summary>
internal sealed class Archiver : IAsyncDisposable
{
    // Each retry lists the storage, and a refused copy retries for as long as it runs.
    private const int MaxSkippedRounds = 9;

    // A writer that has completed no round for this long no longer keeps the others from writing.
    private static readonly TimeSpan TakeoverAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan ConfirmationWait = TimeSpan.FromMilliseconds(400);
    private static readonly TimeSpan LastRoundTimeout = TimeSpan.FromSeconds(1.5);
    private static readonly TimeSpan ClosingPieceTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan CancelTimeout = TimeSpan.FromSeconds(0.5);

    private readonly ArchiveContext context;
    private readonly ArchivePeers peers;
    private readonly ArchiveSurvey survey;
    private readonly UpkeepSchedule schedule;
    private readonly PeriodicTimer timer;
    private readonly CancellationTokenSource closing = new();
    private readonly LogThrottle failureLine = LogThrottle.EveryTenSeconds();
    private readonly Task running;

    private Task<Confirmation?>? confirming;
    private Task<OtherWriter?>? rival;
    private volatile ArchiveWriter? writer;
    private volatile ArchiveStatus? followed;
    private volatile Exception? failure;
    private volatile bool isCandidate;
    private bool isPlaceNoted;
    private bool hasRestToArchive;

    // The newest piece that this member has written or heard of, and may continue when it stops.
    private volatile ArchiveFile? known;

    // The end of the archive as this member has found it, until its first round has succeeded.
    private long? foundUntil;
    private bool hasBeenSafe;
    private long failures;
    private int failuresInRow;
    private int roundsToSkip;

    // Timestamps: up to when all writes can be restored, and when this member last made progress as the writer.
    private long safeAt = Stopwatch.GetTimestamp();
    private long progressAt;

    public Archiver(StoreReplica replica, RaftNode node)
    {
        context = new ArchiveContext(replica, node);
        survey = new ArchiveSurvey(context);
        schedule = new UpkeepSchedule(context, survey, Report);
        peers = new ArchivePeers(context, Status);
        timer = new PeriodicTimer(context.Pace.Round);
        replica.ReadArchive = Status;
        replica.ArchiveRest = ArchiveRestAsync;
        if (replica.Meter is { } meter)
        {
            ArchiveMetrics.Register(meter, Status, () => Volatile.Read(ref failures));
        }

        CancellationToken token = closing.Token;
        running = Task.Run(() => RunAsync(token), token);
    }

    /// <summary>Archives the last entries, if the storage takes them in time. The member must close in any case.</summary>
    public async ValueTask DisposeAsync()
    {
        timer.Dispose();
        peers.Dispose();
        await running.WaitAsync(LastRoundTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await closing.CancelAsync().ConfigureAwait(false);
        await context
            .Replica.DroppedErrors.AwaitAsync(running.WaitAsync(CancelTimeout), "write the archive")
            .ConfigureAwait(false);
        closing.Dispose();

        // The hash of a state that is known to be wrong would make a restore refuse the last piece (rule S5).
        hasRestToArchive = HasData() && !context.Replica.Machine.Current.IsCondemned;
    }

    private async Task ArchiveRestAsync()
    {
        if (!hasRestToArchive)
        {
            return;
        }

        using CancellationTokenSource limit = new(ClosingPieceTimeout);
        CancellationToken token = limit.Token;
        try
        {
            await Task.Run(() => ClosingPiece.WriteAsync(context, known, token), token)
                .WaitAsync(token)
                .ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            context.Log.LogWarning(
                BackupEvents.LastWritesNotArchived,
                "This member has stopped, and could not archive its last writes in {Place}. Another member, or its next start, does that. {Reason}",
                context.Storage.Location,
                token.IsCancellationRequested ? "The storage has not responded in time." : exception.Message
            );
        }
    }

    private ArchiveStatus Status()
    {
        ArchiveWriter? own = writer;
        ArchiveReach reach = survey.Reach;
        ArchiveStatus status = followed
            ?? new ArchiveStatus
            {
                Writer = own is null ? null : context.Replica.Options.Name,
                From = reach.From?.Time,
                Until = own?.LastPiece?.Time,
                LastPiece = own?.LastPiece?.Name,
                Problem = failure?.Message ?? schedule.Problem,
                IsAhead = failure is ArchiveAheadException,
                Damage = survey.Damage,
                NeededKeyIds = reach.NewestBase is { } start ? context.Keys.NeededFrom(start) : null,
                StoredKeyIds = context.Keys.Stored,
            };
        long landsAt = Math.Min(Volatile.Read(ref safeAt), reach.EndsAt ?? long.MaxValue);
        return status with
        {
            Place = context.Storage.Location,
            IsEncrypted = !string.IsNullOrEmpty(context.Replica.Options.BackupKeyFile),
            KeyIds = context.Keys.Held,
            KeyProblem = KeyProblem(status.StoredKeyIds ?? []),
            UnarchivedSeconds = Stopwatch.GetElapsedTime(landsAt).TotalSeconds,
            IsWriting =
                isCandidate
                && failure is null
                && Stopwatch.GetElapsedTime(Volatile.Read(ref progressAt)) < TakeoverAfter,
        };
    }

    private string? KeyProblem(IReadOnlyList<string> stored)
    {
        if (context.Keys.Held is not { } held)
        {
            return null;
        }

        if (context.Keys.Lacking(stored) is [_, ..] lacking)
        {
            return $"The archive in {context.Storage.Location} has files that need the key {string.Join(" and ", lacking)}, which this member lacks.";
        }

        string own = held is [.., var newest] ? newest : "";
        static string Text(string id) => id.Length == 0 ? "no key" : $"the key {id}";
        return peers.FindOtherKey(own) is var (name, other)
            ? $"This member encrypts backups with {Text(own)}, and {name} with {Text(other)}."
            : null;
    }

    private async Task RunAsync(CancellationToken token)
    {
        Announce();
        do
        {
            if (roundsToSkip > 0)
            {
                roundsToSkip--;
                continue;
            }

            await TryRoundAsync(token).ConfigureAwait(false);
        } while (await timer.WaitForNextTickAsync(token).ConfigureAwait(false));

        if (followed is null)
        {
            await TryRoundAsync(token).ConfigureAwait(false);
        }

        await schedule.FinishAsync().ConfigureAwait(false);
    }

    private async Task TryRoundAsync(CancellationToken token)
    {
        try
        {
            await RoundAsync(token).ConfigureAwait(false);
            failuresInRow = 0;
        }
        catch (Exception exception) when (!token.IsCancellationRequested)
        {
            // Whether the last piece was stored is unknown, so the next round starts from a listing.
            failure = exception;
            writer = null;
            followed = null;
            known = null;
            rival = null;
            isCandidate = false;
            failuresInRow++;
            roundsToSkip = Math.Min(failuresInRow / 3, MaxSkippedRounds);
            Report(exception.Message);

            // A restart must not make an old archive look fresh.
            if (!hasBeenSafe && foundUntil is { } date)
            {
                Volatile.Write(ref safeAt, context.TimestampOf(date));
            }
        }
    }

    private async Task RoundAsync(CancellationToken token)
    {
        NotePlace();
        if (!HasData())
        {
            Volatile.Write(ref safeAt, Stopwatch.GetTimestamp());
            return;
        }

        _ = context.Keys.Load();
        if (await FindOtherWriterAsync(token).ConfigureAwait(false) is { } other)
        {
            Follow(other);
            return;
        }

        followed = null;
        if (
            writer is not null
            && (
                writer == schedule.Outdated
                || !await survey.StillHasAsync(writer.LastPiece, token).ConfigureAwait(false)
            )
        )
        {
            writer = null;
            known = null;
            schedule.Reset();
        }

        Confirmation? confirmed = await TryConfirmAsync(token).ConfigureAwait(false);

        // This throws if the member's state is known to be wrong (rule S5).
        _ = context.Replica.Machine.Serving;
        writer ??= await OpenAsync(confirmed, token).ConfigureAwait(false);
        if (writer is not { } open)
        {
            return;
        }

        await open.AppendAsync(confirmed, token).ConfigureAwait(false);
        known = open.LastPiece ?? known;
        failure = null;
        if (confirmed is not null)
        {
            Volatile.Write(ref progressAt, Stopwatch.GetTimestamp());
            if (
                survey.Reach.NewestBase is { } start
                && start.Generation == open.Generation
                && context.Keys.Lacking(context.Keys.NeededFrom(start)).Length == 0
            )
            {
                NoteSafe(confirmed.Timestamp);
            }

            schedule.StartIfDue(open, token);
        }
    }

    private async Task<ArchiveWriter?> OpenAsync(Confirmation? confirmed, CancellationToken token)
    {
        ArchiveListing listing = await ArchiveListing.ReadAsync(context.Storage, token).ConfigureAwait(false);
        foundUntil = listing.Current?.End.Date;
        return await new ArchiveOpening(context).OpenAsync(listing, confirmed, token).ConfigureAwait(false);
    }

    /// <summary>Notes the place once the member has a cluster. Until then, its directory must count as unused.</summary>
    private void NotePlace()
    {
        if (isPlaceNoted || context.Node.Status.ClusterId == 0)
        {
            return;
        }

        try
        {
            context.NotePlace();
            isPlaceNoted = true;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The member's own disk may be full, which must not stop the archive. The next round tries again.
        }
    }

    /// <summary>
    /// Returns whether there is anything to archive. An archive of a cluster that was never used would only keep the
    /// next one from forming.
    /// </summary>
    private bool HasData() =>
        !context.Replica.Machine.IsAwaited
        && context.Replica.Machine.Current is { Import: null } state
        && (state.Revision > MachineState.Initial.Revision || state.Auth.State.Users.Count > 0);

    private async Task<OtherWriter?> FindOtherWriterAsync(CancellationToken token)
    {
        if (isCandidate)
        {
            // A writer asks in the background, so that a member which does not respond delays no piece.
            rival ??= FindRivalAsync(token);
            if (!rival.IsCompleted)
            {
                return null;
            }

            OtherWriter? found = await rival.ConfigureAwait(false);
            rival = null;
            return found;
        }

        long asked = Stopwatch.GetTimestamp();
        if (await peers.FindWriterAsync(isWriter: false, token).ConfigureAwait(false) is { } other)
        {
            return other;
        }

        // Members that start together all get here. Each says so and asks again, unless that would take long.
        Volatile.Write(ref progressAt, Stopwatch.GetTimestamp());
        isCandidate = true;
        followed = null;
        return Stopwatch.GetElapsedTime(asked) < ConfirmationWait
            ? await peers.FindWriterAsync(isWriter: true, token).ConfigureAwait(false)
            : null;
    }

    private async Task<OtherWriter?> FindRivalAsync(CancellationToken token)
    {
        await Task.Delay(2 * context.Pace.Round, token).ConfigureAwait(false);
        OtherWriter? other = await peers.FindWriterAsync(isWriter: true, token).ConfigureAwait(false);
        return other?.Status.LastPiece is null ? null : other;
    }

    private void Follow(OtherWriter other)
    {
        isCandidate = false;
        writer = null;
        failure = null;
        confirming = null;
        followed = other.Status;
        schedule.Reset();
        survey.Forget();
        if (other.Status.LastPiece is not { } name || ArchiveFile.Parse(name) is not { } piece)
        {
            return;
        }

        context.Entries.KeepAfter(piece.Last);

        // A piece with another key, or with none, could keep the next writer or a restore from reading the archive.
        bool isSameKey = other.Status.KeyIds?.TakeLast(1).SequenceEqual(context.Keys.Held!.TakeLast(1)) == true;
        known = isSameKey && piece.Cluster == context.Entries.Lineage.Cluster ? piece : null;
        IReadOnlyList<string> stored = other.Status.StoredKeyIds ?? [];
        if (stored.Count > 0 && context.Keys.Lacking(stored).Length == stored.Count)
        {
            // No key of this member opens any file.
            NoteSafe(context.TimestampOfStart);
        }
        else if (context.Keys.Lacking(other.Status.NeededKeyIds ?? []).Length == 0)
        {
            NoteSafe(other.SafeAt);
        }
    }

    private void NoteSafe(long timestamp)
    {
        hasBeenSafe = true;
        Volatile.Write(ref safeAt, timestamp);
    }

    /// <summary>Asks a quorum how far the log goes. A slow response is used in a later round.</summary>
    private async Task<Confirmation?> TryConfirmAsync(CancellationToken token)
    {
        Task<Confirmation?> asking = confirming ??= ConfirmAsync(token);
        await ((Task)asking).WaitAsync(ConfirmationWait, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!asking.IsCompleted)
        {
            return null;
        }

        confirming = null;
        return await asking.ConfigureAwait(false);
    }

    private async Task<Confirmation?> ConfirmAsync(CancellationToken token)
    {
        long asked = Stopwatch.GetTimestamp();
        try
        {
            long index = await context.Node.ReadIndexAsync(token).ConfigureAwait(false);

            // A member that has just started knows the cluster's date only once it has heard its quorum (rule T6).
            long date = context.Date - (long)Math.Ceiling(Stopwatch.GetElapsedTime(asked).TotalMilliseconds);
            return new Confirmation(index, date, asked);
        }
        catch (RaftException)
        {
            // The status of the member already says why it has no quorum.
            return null;
        }
    }

    private void Report(string reason)
    {
        _ = Interlocked.Increment(ref failures);
        if (failureLine.TryTake(MonotonicClock.Nanoseconds))
        {
            context.Log.LogError(
                BackupEvents.BackupFailed,
                "Backups into {Place} fail. The member keeps serving, and tries again. {Reason}",
                context.Storage.Location,
                reason
            );
        }
    }

    private void Announce()
    {
        LoomOptions options = context.Replica.Options;
        context.Log.LogInformation(
            BackupEvents.ArchiveConfigured,
            "Continuous backups go into {Place}, and are kept for {Days} days.",
            context.Storage.Location,
            options.BackupKeepDays
        );
        if (string.IsNullOrEmpty(options.BackupKeyFile))
        {
            context.Log.LogWarning(
                BackupEvents.BackupsNotEncrypted,
                "The backups are not encrypted, and they hold every value. To encrypt them, set --backup-key-file (LoomOptions.BackupKeyFile)."
            );
        }
    }
}
