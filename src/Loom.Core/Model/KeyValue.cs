using System.Diagnostics.CodeAnalysis;
using Loom.Core.Model;

namespace Loom;

/// <summary>A key with its value as bytes, and the revisions at which it was written.</summary>
public sealed record KeyValue : ILoomResult
{
    /// <summary>Creates an instance for an object initializer or a deserializer.</summary>
    public KeyValue() { }

    [SetsRequiredMembers]
    internal KeyValue(
        ReadOnlyMemory<byte> key,
        ReadOnlyMemory<byte> value,
        Revision createRevision,
        Revision modRevision,
        long version,
        LeaseId lease
    )
    {
        Key = key;
        Value = value;
        CreateRevision = createRevision;
        ModRevision = modRevision;
        Version = version;
        Lease = lease;
    }

    /// <summary>The key.</summary>
    public required ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>The value. Do not change its bytes, because other readers may share them.</summary>
    public required ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The revision at which the key was created. A key that is deleted and put again has a new one.</summary>
    public required Revision CreateRevision { get; init; }

    /// <summary>The revision at which the key was last written.</summary>
    public required Revision ModRevision { get; init; }

    /// <summary>How often the key was put since it was created, so 1 for a new key.</summary>
    public required long Version { get; init; }

    /// <summary>The lease whose end deletes the key, or <see cref="LeaseId.None"/>.</summary>
    public required LeaseId Lease { get; init; }

    /// <summary>
    /// Returns whether both are the same version of the same key. Key and value are compared by the content of their
    /// bytes.
    /// </summary>
    public bool Equals(KeyValue? other) =>
        other is not null
        && (CreateRevision, ModRevision, Version, Lease)
            == (other.CreateRevision, other.ModRevision, other.Version, other.Lease)
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span);

    /// <summary>
    /// Returns the key as text, with the size and the revision of its value. The value may be a secret, so it is left
    /// out.
    /// </summary>
    public override string ToString() =>
        $"{System.Text.Encoding.UTF8.GetString(Key.Span)} ({Value.Length} bytes, revision {ModRevision})";

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.Hash(Key, ModRevision.Number);
}
