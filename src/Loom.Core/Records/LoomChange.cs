using System.Diagnostics.CodeAnalysis;
using Loom.Store.Model;

namespace Loom;

/// <summary>One change of one typed record, as a watch delivers it.</summary>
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
        Revision revision,
        Revision resumeFrom
    )
    {
        Kind = kind;
        Key = key;
        Value = value;
        Previous = previous;
        Revision = revision;
        ResumeFrom = resumeFrom;
    }

    /// <summary>Whether the record was put or deleted. A record whose time to live has passed is deleted.</summary>
    public required WatchEventKind Kind { get; init; }

    /// <summary>The key.</summary>
    public required TKey Key { get; init; }

    /// <summary>The new value. After a delete it is the default of the type.</summary>
    public TValue? Value { get; init; }

    /// <summary>
    /// The record as it was before, or null if there was none, or if that version is compacted or cannot be read.
    /// </summary>
    public LoomRecord<TKey, TValue>? Previous { get; init; }

    /// <summary>The revision of the change. All changes of one transaction have the same.</summary>
    public required Revision Revision { get; init; }

    /// <summary>
    /// The revision from which a later watch must begin to miss nothing after this change. In the middle of a
    /// transaction it is <see cref="Revision"/>, so the changes of that transaction come again.
    /// </summary>
    public required Revision ResumeFrom { get; init; }
}
