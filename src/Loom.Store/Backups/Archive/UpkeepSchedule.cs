using System.Diagnostics;

namespace Loom.Store.Backups;

/// <summary>Runs the passes of <see cref="ArchiveUpkeep"/> in the background, with backoff after a failure.</summary>
internal sealed class UpkeepSchedule(ArchiveContext context, ArchiveUpkeep upkeep, Action<Exception> report)
{
    private const int MaxDoublings = 7;

    private long endedAt;
    private int failures;
    private (long Generation, long EraseRevision) seen;

    /// <summary>The pass that runs, or the last one. It fails only if it is cancelled.</summary>
    public Task Running { get; private set; } = Task.CompletedTask;

    /// <summary>Why the last pass failed, or null if it did not.</summary>
    public string? Problem { get; private set; }

    /// <summary>The writer whose generation is no longer the newest one, or null.</summary>
    public ArchiveWriter? Outdated { get; private set; }

    /// <summary>Makes the next pass due at once, because another member has changed the archive.</summary>
    public void Reset() => seen = default;

    public void StartIfDue(ArchiveWriter writer, CancellationToken token)
    {
        if (!Running.IsCompleted || writer.LastPiece is not { } piece)
        {
            return;
        }

        (long, long) now = (writer.Generation, context.Replica.Machine.Current.EraseRevision);
        TimeSpan pause =
            failures == 0 ? context.Pace.Upkeep : context.Pace.Idle * (1 << Math.Min(failures - 1, MaxDoublings));
        if (now != seen || Stopwatch.GetElapsedTime(endedAt) >= pause)
        {
            seen = now;
            Running = Task.Run(() => RunAsync(writer, piece, token), token);
        }
    }

    private async Task RunAsync(ArchiveWriter writer, ArchiveFile piece, CancellationToken token)
    {
        try
        {
            Outdated = await upkeep.RunAsync(piece, token).ConfigureAwait(false) ? null : writer;
            failures = 0;
            Problem = null;
        }
        catch (Exception exception) when (!token.IsCancellationRequested)
        {
            failures++;
            Problem = exception.Message;
            report(exception);
        }

        endedAt = Stopwatch.GetTimestamp();
    }
}
