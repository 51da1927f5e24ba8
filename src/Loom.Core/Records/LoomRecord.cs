using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom;

/// <summary>A typed value together with its key and its revision.</summary>
public sealed record LoomRecord<TKey, TValue> : ILoomResult
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public LoomRecord() { }

    [SetsRequiredMembers]
    internal LoomRecord(TKey key, TValue value, Revision revision)
    {
        Key = key;
        Value = value;
        Revision = revision;
    }

    /// <summary>The key.</summary>
    public required TKey Key { get; init; }

    /// <summary>The value. Each read creates a new object, except that a transaction has one for each key.</summary>
    public required TValue Value { get; init; }

    /// <summary>The revision that wrote the value. Use it as an ETag for optimistic concurrency.</summary>
    public required Revision Revision { get; init; }

    /// <summary>Returns the record for a value that was read from <paramref name="pair"/>, or null if that is null.</summary>
    internal static LoomRecord<TKey, TValue>? Of(TKey key, TValue? value, KeyValue? pair) =>
        pair is null ? null : new(key, value!, pair.ModRevision);
}
