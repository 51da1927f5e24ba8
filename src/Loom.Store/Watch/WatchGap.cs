using Loom.Store.State;

namespace Loom.Store.Watch;

/// <summary>The revisions that a watcher has yet to read in order to catch up.</summary>
/// <param name="State">The state whose history has them, unless they were compacted.</param>
/// <param name="From">The first missing revision.</param>
/// <param name="UpTo">The last missing revision.</param>
internal readonly record struct WatchGap(StateGeneration State, long From, long UpTo);
