namespace Loom;

/// <summary>A place in a line: a key with a lease, whose create revision is the place.</summary>
/// <param name="Key">The name, <c>/</c>, and the lease in lowercase hexadecimal digits, as etcd's recipes write
/// it.</param>
/// <param name="CreateRevision">The place in the queue: the lowest one comes first.</param>
/// <param name="Lease">The claim ends with it.</param>
/// <param name="Value">What the key holds.</param>
/// <param name="Revision">The store's revision at which the claim was known to be there.</param>
/// <param name="Entered">False: it was there before, by the same lease.</param>
internal sealed record LockEntry(
    ReadOnlyMemory<byte> Key,
    Revision CreateRevision,
    long Lease,
    ReadOnlyMemory<byte> Value,
    Revision Revision,
    bool Entered
)
{
    /// <summary>The same claim: the bytes of key and value count, not where they are.</summary>
    public bool Equals(LockEntry? other) =>
        other is not null
        && (CreateRevision, Lease, Revision, Entered)
            == (other.CreateRevision, other.Lease, other.Revision, other.Entered)
        && Key.Span.SequenceEqual(other.Key.Span)
        && Value.Span.SequenceEqual(other.Value.Span);

    public override int GetHashCode() => (CreateRevision, Lease, Revision).GetHashCode();
}
