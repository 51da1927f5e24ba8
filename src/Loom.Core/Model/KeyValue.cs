using Loom.Store.Model;

namespace Loom;

/// <summary>One version of a key (etcd's mvccpb.KeyValue).</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">The value. Do not change it: it may be shared.</param>
/// <param name="CreateRevision">Revision at which the key was created (since its last deletion).</param>
/// <param name="ModRevision">Revision of this version.</param>
/// <param name="Version">1 at creation, plus one per put.</param>
/// <param name="Lease">Lease id, 0 = none.</param>
public sealed record KeyValue(
    ReadOnlyMemory<byte> Key,
    ReadOnlyMemory<byte> Value,
    Revision CreateRevision,
    Revision ModRevision,
    long Version,
    long Lease
)
{
    /// <summary>The same version of the same key: the bytes count, not where they are.</summary>
    public bool Equals(KeyValue? other) =>
        other is not null
        && (CreateRevision, ModRevision, Version, Lease)
            == (other.CreateRevision, other.ModRevision, other.Version, other.Lease)
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span);

    /// <summary>The key as text, and the size and revision of its value. The value may be a secret, so it is left out.</summary>
    public override string ToString() =>
        $"{System.Text.Encoding.UTF8.GetString(Key.Span)} ({Value.Length} bytes, revision {ModRevision})";

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.Hash(Key, ModRevision.Number);
}
