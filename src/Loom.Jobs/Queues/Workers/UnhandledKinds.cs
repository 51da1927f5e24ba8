namespace Loom.Jobs;

/// <summary>
/// Warns of ready jobs whose kind no running worker handles. A kind is by default the name of the payload's class, so a
/// refactoring that moves the class would otherwise leave its jobs waiting without a sign.
/// </summary>
internal sealed class UnhandledKinds(WorkerParts worker)
{
    /// <summary>During a deployment, the server with the handler may start a little later than this one.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan Repeat = TimeSpan.FromHours(1);

    private const int MaxKindsLogged = 10;

    /// <summary>When to call <see cref="ReportAsync"/> again, or null if only a change of the queue needs that.</summary>
    public DateTimeOffset? NextCheck { get; private set; }

    /// <summary>Logs the kinds without a handler, if it is time to look for them.</summary>
    public async Task ReportAsync(DateTimeOffset now, CancellationToken stop)
    {
        if (NextCheck <= now)
        {
            // This also limits how often a read that fails is repeated.
            NextCheck = now + Grace;
            NextCheck = await TryLogAsync(stop).ConfigureAwait(false) ? now + Repeat : null;
        }

        if (NextCheck is null && worker.View.HasSeenOtherKinds)
        {
            NextCheck = now + Grace;
        }
    }

    /// <returns>Whether there is a kind without a handler.</returns>
    private async Task<bool> TryLogAsync(CancellationToken stop)
    {
        KeyValuePair<string, int>[] others = worker.View.CountOtherKinds();
        if (others.Length == 0)
        {
            return false;
        }

        IReadOnlyList<JobWorkerInfo> workers = await worker.Queue.ListWorkersAsync(stop).ConfigureAwait(false);
        KeyValuePair<string, int>[] unhandled =
        [
            .. others.Where(kind => !workers.Any(one => one.Takes(kind.Key))).Take(MaxKindsLogged),
        ];

        // The workers of a paused queue may be off on purpose.
        foreach ((string kind, int count) in worker.View.IsPaused ? [] : unhandled)
        {
            string name = PrintableName.Printable(kind);
            string handled = string.Join(", ", worker.Options.Kinds!.Order(StringComparer.Ordinal));
            worker.Log.KindWithoutHandler(name, count, worker.Keys.Queue, $"[JobKind(\"{name}\")]", handled);
        }

        return unhandled.Length > 0;
    }
}
