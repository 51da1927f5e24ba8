namespace Loom.Store.Typed;

/// <summary>Where typed writes go: to the store, or through a fence on it. Reads and leases need no fence.</summary>
internal readonly record struct Writer(ILoomStore Store, FencedStore? Fence)
{
    public WriteOrder Order => WriteOrder.Of(Store);

    public static Writer Of(ILoomStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return new Writer(store, null);
    }

    public static Writer Of(FencedStore store)
    {
        ArgumentNullException.ThrowIfNull(store);
        return new Writer(store.Unfenced, store);
    }

    public ValueTask<Revision> PutAsync(byte[] key, ReadOnlyMemory<byte> value, long lease, CancellationToken ct) =>
        Fence is null ? Store.PutAsync(key, value, lease, ct) : Fence.PutAsync(key, value, lease, ct);

    public ValueTask<TransactionResult> TransactAsync(Transaction transaction, CancellationToken ct) =>
        Fence is null ? Store.TransactAsync(transaction, null, ct) : Fence.TransactAsync(transaction, ct);
}
