using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom;

/// <summary>One page of the records of a <see cref="LoomQuery{TKey, TValue}"/>.</summary>
public sealed record LoomPage<TKey, TValue> : ILoomResult
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public LoomPage() { }

    [SetsRequiredMembers]
    internal LoomPage(IReadOnlyList<LoomRecord<TKey, TValue>> records, Revision revision, string? nextCursor)
    {
        Items = records;
        Revision = revision;
        NextCursor = nextCursor;
    }

    /// <summary>The records, in the order of the query.</summary>
    public required IReadOnlyList<LoomRecord<TKey, TValue>> Items { get; init; }

    /// <summary>The revision that was read. The next page may show a newer one.</summary>
    public required Revision Revision { get; init; }

    /// <summary>
    /// The cursor to pass for the next page, or null on the last page. It is safe in a URL, and works on every member.
    /// It is not encrypted, and holds the last key of this page.
    /// </summary>
    public string? NextCursor { get; init; }
}
