namespace Loom.Server.Cli.Revert;

/// <summary>
/// One put or delete with which a revert brings a key back. It is applied only if the key has not changed since the
/// revert was planned.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="SeenRevision">The revision of the key's last change when the plan saw it, or 0 if the key did not
/// exist.</param>
/// <param name="Value">The value to put, or null to delete the key.</param>
internal sealed record RevertWrite(ReadOnlyMemory<byte> Key, long SeenRevision, ReadOnlyMemory<byte>? Value)
{
    /// <summary>
    /// The lease of the put, which is none unless the key had a lease before the mistake. A key that also has a lease
    /// now keeps that one, so that its expiry does not move.
    /// </summary>
    public LeaseId Lease { get; init; }

    public int Bytes => (2 * Key.Length) + (Value?.Length ?? 0);

    public Compare Condition => Conditions.ModRevision(Key) == SeenRevision;

    public Operation Operation =>
        Value is { } value ? new PutOperation(Key, value) { Lease = Lease } : new DeleteOperation(KeyRange.Single(Key));
}
