using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom;

/// <summary>One change of one typed record, as a watch or a subscription delivers it.</summary>
public sealed record LoomChange<TKey, TValue> : ILoomResult
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public LoomChange() { }

    [SetsRequiredMembers]
    internal LoomChange(
        WatchEventKind kind,
        TKey key,
        TValue? value,
        LoomRecord<TKey, TValue>? previous,
        Revision revision
    )
    {
        Kind = kind;
        Key = key;
        Value = value;
        Previous = previous;
        Revision = revision;
    }

    /// <summary>Whether the record was put or deleted. A record whose time to live has passed is deleted.</summary>
    public required WatchEventKind Kind { get; init; }

    /// <summary>The key.</summary>
    public required TKey Key { get; init; }

    /// <summary>The new value. After a delete it is the default of the type.</summary>
    public TValue? Value { get; init; }

    /// <summary>
    /// The record as it was before, or null if there was none, or if that version is compacted or cannot be read.
    /// It is also null if one revision has replaced more than <see cref="WatchQuery.IncludePrevious"/> allows.
    /// </summary>
    public LoomRecord<TKey, TValue>? Previous { get; init; }

    /// <summary>The revision of the change. All changes of one transaction have the same.</summary>
    /// <remarks>
    /// It is no position from which to continue, because further changes may have the same revision. Continue a watch
    /// after a whole <see cref="LoomChangeSet{TKey, TValue}"/>.
    /// </remarks>
    public required Revision Revision { get; init; }
}
