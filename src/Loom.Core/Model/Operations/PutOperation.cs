using Loom.Core.Model;

namespace Loom.LowLevel;

/// <summary>Stores bytes under a key, by itself or as one operation of a <see cref="Transaction"/>.</summary>
public sealed record PutOperation : Operation
{
    /// <summary>Creates a put without a lease. Its result is a <see cref="PutResult"/>.</summary>
    public PutOperation(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        Key = key;
        Value = value;
    }

    /// <summary>The key. It must not be empty.</summary>
    public ReadOnlyMemory<byte> Key { get; init; }

    /// <summary>The value.</summary>
    public ReadOnlyMemory<byte> Value { get; init; }

    /// <summary>The lease whose end deletes the key. By default the key has none, also if it had one before.</summary>
    public LeaseId Lease { get; init; }

    /// <summary>Whether the result should have the key as it was before (<see cref="PutResult.Previous"/>).</summary>
    public bool IncludePrevious { get; init; }

    /// <summary>Whether to change only the lease, and keep the stored value. The key must exist.</summary>
    public bool KeepValue { get; init; }

    /// <summary>Whether to change only the value, and keep the key's lease. The key must exist.</summary>
    public bool KeepLease { get; init; }

    /// <summary>
    /// Whether the value is a number to add to the stored one (<see cref="StoredNumber"/>). The key keeps its lease.
    /// </summary>
    internal bool Adds { get; init; }

    /// <summary>
    /// Whether the store overwrites the start of the value with the date of the write (<see cref="DateStamp"/>).
    /// </summary>
    internal bool StampsDate { get; init; }

    /// <summary>
    /// The ids of the indexes on which the writer of a record relies, as <see cref="PackedParts"/>. The put is refused if
    /// one is not defined, or if it takes a new value in a unique one that is not built. The store keeps all in any case.
    /// </summary>
    internal ReadOnlyMemory<byte> RequiredIndexes { get; init; }

    /// <summary>Whether the result of the put depends on the stored record.</summary>
    internal bool ReadsRecord => KeepValue || KeepLease || Adds;

    /// <summary>
    /// Returns whether both are the same put. Key and value are compared by the content of their bytes.
    /// </summary>
    public bool Equals(PutOperation? other) =>
        other is not null
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span)
        && RequiredIndexes.Span.SequenceEqual(other.RequiredIndexes.Span)
        && (Lease, IncludePrevious, KeepValue, KeepLease, Adds, StampsDate)
            == (other.Lease, other.IncludePrevious, other.KeepValue, other.KeepLease, other.Adds, other.StampsDate);

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.Hash(Key, Bytes.Hash(Value, Lease.Number));
}
