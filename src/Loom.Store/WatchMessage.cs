namespace Loom;

/// <summary>What a stream of watches gives.</summary>
/// <param name="Watch">The watch, by the id that it was added under; null: all of them (a mark of progress that was
/// asked for).</param>
/// <param name="Batch">Events, or a mark of progress; null: the watch has ended.</param>
/// <param name="End">Why the watch has ended; null: it has not.</param>
internal sealed record WatchMessage(long? Watch, WatchBatch? Batch, LoomException? End = null);
