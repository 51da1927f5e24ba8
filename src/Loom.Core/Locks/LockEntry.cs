namespace Loom;

/// <summary>
/// A claim, which is a place in the queue of a lock: a key with a lease, whose create revision is its position.
/// </summary>
/// <param name="Key">The lock's name, <c>/</c>, and the lease in lowercase hexadecimal digits, as etcd's recipes write
/// it.</param>
/// <param name="CreateRevision">The place in the queue: the lowest one comes first.</param>
/// <param name="Lease">The lease whose end deletes the claim.</param>
/// <param name="Value">What the key holds.</param>
/// <param name="Revision">A revision of the store at which the claim is known to have existed.</param>
/// <param name="Entered">Whether this call has created the claim. If not, the same lease had made it before.</param>
internal sealed record LockEntry(
    ReadOnlyMemory<byte> Key,
    Revision CreateRevision,
    long Lease,
    ReadOnlyMemory<byte> Value,
    Revision Revision,
    bool Entered
)
{
    /// <summary>
    /// Returns whether both are the same place in the queue of a lock. Key and value are compared by the content of
    /// their bytes.
    /// </summary>
    public bool Equals(LockEntry? other) =>
        other is not null
        && (CreateRevision, Lease, Revision, Entered)
            == (other.CreateRevision, other.Lease, other.Revision, other.Entered)
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span);

    public override int GetHashCode() => (CreateRevision, Lease, Revision).GetHashCode();
}
