namespace Loom;

/// <summary>One change of one key.</summary>
/// <param name="Kind">Put or delete.</param>
/// <param name="KeyValue">Of a put: the new pair. Of a delete: the key, and the revision of the delete as
/// <see cref="KeyValue.ModRevision"/>; the rest is empty.</param>
/// <param name="Previous">The pair before that revision, where it was asked for, existed and was not compacted.</param>
public sealed record WatchEvent(WatchEventKind Kind, KeyValue KeyValue, KeyValue? Previous = null);
