namespace Loom.Store.Typed;

/// <summary>Where typed reads go: to the store, or through a transaction on it.</summary>
internal readonly record struct Reader(ILoomStore Store, TransactionReads? Transaction = null)
{
    /// <param name="builder">The transaction.</param>
    /// <param name="what">The subject of the error, if the transaction cannot read.</param>
    public static Reader Of(TransactionBuilder builder, string what)
    {
        ArgumentNullException.ThrowIfNull(builder);
        TransactionReads reads = builder.RequireReads(what);
        return new Reader(reads.Store, reads);
    }

    public KeyValue? Get(ReadOnlyMemory<byte> key) =>
        Transaction is null ? Store.GetNow(key) : Transaction.Get(Store, key);

    public RangeResult Range(RangeQuery query) => Transaction?.Range(Store, query) ?? Store.RangeNow(query);

    /// <summary>A transaction waits for nothing: its commit finds a stale read out.</summary>
    public ValueTask<RangeResult> RangeAsync(RangeQuery query, ReadConsistency consistency, CancellationToken ct) =>
        Transaction is null ? Store.RangeAsync(query, consistency, ct) : new(Range(query));
}
