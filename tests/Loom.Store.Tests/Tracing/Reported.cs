using Loom.Store.Tracing;

namespace Loom.Store.Tests.Tracing;

/// <summary>Gives the report that <c>loom why</c> would show for one write.</summary>
internal static class Reported
{
    /// <summary>Makes a write of a key, which may fail. Returns null if it has never reached consensus.</summary>
    public static async Task<WriteReport?> WriteAsync(LoomStore store, Func<Task> write)
    {
        SlowList slow = store.Replica.Observer!.Slow;
        slow.Clear();
        await write()
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (Array.Find(slow.Slowest(SlowList.PerMinute, since: 0), one => !one.Known.Key.IsEmpty) is not { } kept)
        {
            return null;
        }

        await kept.Settled;
        return WriteAnalysis.Report(kept);
    }
}
