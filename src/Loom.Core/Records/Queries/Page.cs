using Loom.Core.Model;

namespace Loom;

/// <summary>One page of the results of a query, with the cursors of the pages around it.</summary>
/// <remarks>
/// A cursor is safe in a URL, and works on every server and with any indexes. It is encrypted, so its holder can neither read
/// nor change it. It fits only its own query, although the bounds and the lists in the filter may change.
/// </remarks>
/// <typeparam name="T">The type of the results.</typeparam>
public sealed record Page<T> : ILoomResult
{
    /// <summary>The results, in the order of the query.</summary>
    public required IReadOnlyList<T> Items { get; init; }

    /// <summary>The cursor to pass for the next page, or null on the last page.</summary>
    public string? NextCursor { get; init; }

    /// <summary>The cursor to pass for the page before, or null on the first page.</summary>
    public string? PreviousCursor { get; init; }

    /// <summary>The number of results on all pages, or null unless it was asked for with <c>withTotal</c>.</summary>
    public long? TotalCount { get; init; }

    /// <summary>The revision that was read. The next page may show a newer one.</summary>
    public required Revision Revision { get; init; }
}
