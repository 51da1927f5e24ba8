using System.Diagnostics;
using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.Snapshots;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>Writes the bases of the archive. An upload may take minutes, so it runs beside the rest of the upkeep.</summary>
/// <param name="context">The member.</param>
/// <param name="part">Keeps the failures.</param>
/// <param name="written">Is called when a new base is complete.</param>
internal sealed class BaseWriter(ArchiveContext context, UpkeepPart part, Action written)
{
    private const int MaxDoublings = 5;

    // A base is uploaded once and downloaded twice. The slowest link that we recommend does that at this rate.
    private const int SlowestBytesPerSecond = 1 << 20;

    private readonly GuardedStorage storage = context.Storage;
    private (string Name, long EraseRevision) newest = ("", 0);
    private long endedAt;

    /// <summary>The upload that runs, or the last one. It fails only if it is cancelled.</summary>
    public Task Running { get; private set; } = Task.CompletedTask;

    /// <summary>Starts a base if one is due, with backoff after a failure. Call it only while none is running.</summary>
    /// <param name="generation">The generation, from a listing that began after the last base had ended.</param>
    /// <param name="reach">What that listing can restore.</param>
    /// <param name="token">Cancels the work.</param>
    public async Task StartIfDueAsync(ArchiveGeneration generation, ArchiveReach reach, CancellationToken token)
    {
        if (reach.NewestBase is { } last && !await IsDueAsync(generation, last, token).ConfigureAwait(false))
        {
            part.Clear();
            return;
        }

        TimeSpan backoff = context.Pace.Idle * (1 << Math.Clamp(part.Failures - 1, 0, MaxDoublings));
        if (part.Failures == 0 || Stopwatch.GetElapsedTime(endedAt) >= backoff)
        {
            Running = Task.Run(() => RunAsync(generation.Number, token), token);
        }
    }

    /// <summary>
    /// Returns whether a new base should follow: the replay has grown long, or the last base is a day old, or a new key
    /// or an erase has come since. Retention can only delete what lies before a base.
    /// </summary>
    private async Task<bool> IsDueAsync(ArchiveGeneration generation, ArchiveFile last, CancellationToken token)
    {
        // A byte of the log takes longer to replay than a byte of a base takes to install.
        long logBytes = generation.Pieces.Where(piece => piece.Last > last.Last).Sum(piece => piece.Bytes);
        bool isReplayLong = logBytes > Math.Max(last.Bytes / 2, context.Pace.MinLogBytes);
        bool isOld = logBytes > 0 && context.Elapsed - last.Elapsed >= context.Pace.DaySeconds;
        LoomBackupKeys? keys = context.Keys.Load();
        if (isReplayLong || isOld || context.Keys.NeededFrom(last).Any(id => id != keys?.Newest.Id))
        {
            return true;
        }

        long erased = context.Replica.Machine.Current.EraseRevision;
        if (erased > 0 && newest.Name != last.Name)
        {
            SnapshotManifest start = await BackupFile
                .ReadStartAsync(storage.SourceOf(last.Name), keys, token)
                .ConfigureAwait(false);
            newest = (last.Name, StateHeader.Decode(start.Header.Span).State.EraseRevision);
        }

        return erased > newest.EraseRevision;
    }

    private async Task RunAsync(long generation, CancellationToken token)
    {
        await part.RunAsync(() => WriteAsync(generation, token), context.Pace.Patience, token).ConfigureAwait(false);
        endedAt = Stopwatch.GetTimestamp();
        if (part.Failures == 0)
        {
            written();
        }
    }

    private async Task WriteAsync(long generation, CancellationToken token)
    {
        LoomBackupKeys? keys = context.Keys.Load();
        using RaftSnapshot snapshot = await context.Replica.CaptureAsync(token).ConfigureAwait(false);
        part.Allow(context.Pace.Patience + TimeSpan.FromSeconds(snapshot.State.EstimatedBytes / SlowestBytesPerSecond));
        ArchiveFile file = context.NewFile(generation) with
        {
            IsBase = true,
            After = snapshot.State.At.Index,
            Last = snapshot.State.At.Index,
            Revision = StateHeader.Decode(snapshot.State.Header.Span).State.Revision,
            Date = context.Date,
        };
        BackupSave save = new(storage, file.Name)
        {
            Keys = keys,
            IsNameUnique = true,
            ExpectedBytes = snapshot.State.EstimatedBytes,
            Fill = target => BackupWriter.CopyAsync(snapshot, target, token),
        };
        LoomBackupReport report = await save.RunAsync(token).ConfigureAwait(false);
        context.Log.LogInformation(
            BackupEvents.BaseWritten,
            "The base {Path} is written and verified: revision {Revision}, {Keys} keys, {Bytes} bytes.",
            report.Path,
            report.Revision.Number,
            report.KeyCount,
            report.SizeBytes
        );
    }
}
