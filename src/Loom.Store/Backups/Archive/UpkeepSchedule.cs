using System.Diagnostics;

namespace Loom.Store.Backups;

/// <summary>Runs the passes of <see cref="ArchiveUpkeep"/> in the background, and sooner after a change or a failure.</summary>
internal sealed class UpkeepSchedule
{
    private readonly ArchiveContext context;
    private readonly ArchiveUpkeep upkeep;
    private Task running = Task.CompletedTask;
    private long endedAt;
    private volatile bool isDue;
    private (long Generation, long EraseRevision, string Keys) seen;

    public UpkeepSchedule(ArchiveContext context, ArchiveSurvey survey, Action<string> report)
    {
        this.context = context;
        upkeep = new ArchiveUpkeep(context, survey, report, baseWritten: Reset);
    }

    /// <inheritdoc cref="ArchiveUpkeep.Problem"/>
    public string? Problem => upkeep.Problem;

    /// <summary>The writer whose generation is no longer the newest one, or null.</summary>
    public ArchiveWriter? Outdated { get; private set; }

    /// <summary>Makes the next pass due at once, because the archive has changed.</summary>
    public void Reset() => isDue = true;

    public void StartIfDue(ArchiveWriter writer, CancellationToken token)
    {
        if (!running.IsCompleted || writer.LastPiece is not { } piece)
        {
            return;
        }

        string keys = string.Join(',', context.Keys.Held ?? []);
        (long, long, string) now = (writer.Generation, context.Replica.Machine.Current.EraseRevision, keys);
        TimeSpan paused = Stopwatch.GetElapsedTime(endedAt);
        bool isRetryDue = Problem is not null && paused >= context.Pace.Idle;
        if (isDue || now != seen || isRetryDue || paused >= context.Pace.Upkeep)
        {
            isDue = false;
            seen = now;
            running = Task.Run(() => RunAsync(writer, piece, token), token);
        }
    }

    /// <summary>Waits for the pass and for the base that are running. It fails only if they are cancelled.</summary>
    public async Task FinishAsync()
    {
        // A cancelled pass may have started a base, which holds a snapshot of the member until it has ended.
        await running.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await upkeep.RunningBase.ConfigureAwait(false);
    }

    private async Task RunAsync(ArchiveWriter writer, ArchiveFile piece, CancellationToken token)
    {
        Outdated = await upkeep.RunAsync(piece, token).ConfigureAwait(false) ? null : writer;
        endedAt = Stopwatch.GetTimestamp();
    }
}
