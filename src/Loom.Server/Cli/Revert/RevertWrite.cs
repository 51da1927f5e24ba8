namespace Loom.Server.Cli.Revert;

/// <summary>One write of a revert. It is applied only if its key is still as the plan has seen it.</summary>
/// <param name="Key">The key.</param>
/// <param name="SeenRevision">Its last change, or 0 if it does not exist.</param>
/// <param name="Value">What it gets, or null if it is deleted.</param>
internal sealed record RevertWrite(ReadOnlyMemory<byte> Key, long SeenRevision, ReadOnlyMemory<byte>? Value)
{
    /// <summary>The values of a record in the indexes of its map. They are empty for any other key.</summary>
    public ReadOnlyMemory<byte> IndexedValues { get; init; }

    /// <summary>The lease that the key has now. It keeps that, so a revert never changes when something expires.</summary>
    public LeaseId Lease { get; init; }

    public int Bytes => (2 * Key.Length) + (Value?.Length ?? 0) + IndexedValues.Length;

    public Compare Condition => Conditions.ModRevision(Key) == SeenRevision;

    public Operation Operation =>
        Value is { } value
            ? new PutOperation(Key, value) { Lease = Lease, IndexedValues = IndexedValues }
            : new DeleteOperation(KeyRange.Single(Key));
}
