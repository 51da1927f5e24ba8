namespace Loom.Store.Watch;

/// <summary>Limits how much is buffered for watchers before they must read the history.</summary>
/// <param name="RecentRevisions">The max number of recent revisions, which all watchers share.</param>
/// <param name="RecentBytes">The max bytes of those revisions.</param>
/// <param name="Queued">The max number of revisions that may be queued for one watcher.</param>
internal sealed record WatchLimits(int RecentRevisions = 8192, long RecentBytes = 32 << 20, int Queued = 128);
