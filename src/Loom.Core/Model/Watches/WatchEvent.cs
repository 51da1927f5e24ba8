using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom;

/// <summary>One change of one key, with its value as bytes.</summary>
public sealed record WatchEvent : ILoomResult
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public WatchEvent() { }

    [SetsRequiredMembers]
    internal WatchEvent(WatchEventKind kind, KeyValue keyValue, KeyValue? previous = null)
    {
        Kind = kind;
        KeyValue = keyValue;
        Previous = previous;
    }

    /// <summary>Whether the key was put or deleted.</summary>
    public required WatchEventKind Kind { get; init; }

    /// <summary>
    /// The key with its new value. After a delete it has only the key, and the revision of the delete as its
    /// <c>ModRevision</c>.
    /// </summary>
    public required KeyValue KeyValue { get; init; }

    /// <summary>
    /// The key as it was before. It is null unless <see cref="WatchQuery.IncludePrevious"/> is set, the key existed,
    /// and that version is not compacted. That option also says how many previous values one revision may have.
    /// </summary>
    public KeyValue? Previous { get; init; }
}
