namespace Loom;

/// <summary>One page of the records of a <see cref="LoomQuery{TKey, TValue}"/>.</summary>
/// <param name="Records">The records, in the order of the query.</param>
/// <param name="Revision">The revision that was read. All pages that follow have the same.</param>
/// <param name="NextCursor">
/// The cursor of the next page; null on the last one. It is safe in a URL, and works on every member. It is not
/// encrypted: it holds the last key of this page.
/// </param>
public sealed record LoomPage<TKey, TValue>(
    IReadOnlyList<LoomRecord<TKey, TValue>> Records,
    Revision Revision,
    string? NextCursor
);
