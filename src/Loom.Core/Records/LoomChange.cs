namespace Loom;

/// <summary>One change of one typed record, as a watch delivers it.</summary>
/// <param name="Kind">Put or delete. A record whose time to live has passed is deleted.</param>
/// <param name="Key">The key.</param>
/// <param name="Value">The new value; after a delete, the default of the type.</param>
/// <param name="Previous">The record before; null if there was none, or if it is compacted or cannot be read.</param>
/// <param name="Revision">The revision of the change. Changes of one transaction have the same.</param>
/// <param name="ResumeFrom">
/// Where a later watch must begin to miss nothing after this change. Inside a transaction this is
/// <paramref name="Revision"/>, so its changes come again. After its last change this is the next revision.
/// </param>
public sealed record LoomChange<TKey, TValue>(
    WatchEventKind Kind,
    TKey Key,
    TValue? Value,
    LoomRecord<TKey, TValue>? Previous,
    Revision Revision,
    Revision ResumeFrom
);
