namespace Loom;

/// <summary>One message from a stream of watches: events, a progress mark, or the end of a watch.</summary>
/// <param name="Watch">The id under which the watch was added, or null for a requested progress mark of all
/// watches.</param>
/// <param name="Batch">The events or the progress mark, or null if the watch has ended.</param>
/// <param name="End">The reason why the watch has ended, or null if it goes on.</param>
internal sealed record WatchMessage(long? Watch, WatchBatch? Batch, LoomException? End = null);
