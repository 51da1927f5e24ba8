using Loom.Store.Model;

namespace Loom.LowLevel;

/// <summary>Puts a value.</summary>
/// <param name="Key">The key; not empty.</param>
/// <param name="Value">The value.</param>
public sealed record PutOperation(ReadOnlyMemory<byte> Key, ReadOnlyMemory<byte> Value) : Operation
{
    /// <summary>Lease to attach; 0: none (and detach).</summary>
    public long Lease { get; init; }

    /// <summary>Return the previous pair.</summary>
    public bool IncludePrevious { get; init; }

    /// <summary>Keep the current value; the key must exist.</summary>
    public bool KeepValue { get; init; }

    /// <summary>Keep the current lease; the key must exist.</summary>
    public bool KeepLease { get; init; }

    /// <summary>The value is a number that is added to the stored one (<see cref="StoredNumber"/>). The key keeps its lease.</summary>
    internal bool Adds { get; init; }

    /// <summary>What it writes depends on the stored record.</summary>
    internal bool ReadsRecord => KeepValue || KeepLease || Adds;

    /// <summary>The same put: the bytes of key and value count, not where they are.</summary>
    public bool Equals(PutOperation? other) =>
        other is not null
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span)
        && (Lease, IncludePrevious, KeepValue, KeepLease, Adds)
            == (other.Lease, other.IncludePrevious, other.KeepValue, other.KeepLease, other.Adds);

    /// <inheritdoc/>
    public override int GetHashCode() => Bytes.Hash(Key, Bytes.Hash(Value, Lease));
}
