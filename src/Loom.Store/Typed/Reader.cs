namespace Loom.Store.Typed;

/// <summary>Where typed reads go: to the store, or through a transaction on it.</summary>
internal readonly record struct Reader(ILoomStore Store, TransactionReads? Transaction = null)
{
    private TransactionReads? Run => Transaction ?? TransactionReads.OfDecorator(Store);

    /// <param name="builder">The transaction.</param>
    /// <param name="what">The subject of the error, if the transaction cannot read.</param>
    public static Reader Of(TransactionBuilder builder, string what)
    {
        ArgumentNullException.ThrowIfNull(builder);
        TransactionReads reads = builder.RequireReads(what);
        return new Reader(reads.Store, reads);
    }

    public KeyValue? Get(ReadOnlyMemory<byte> key) => Run is { } run ? run.Get(Store, key) : Store.GetNow(key);

    public RangeResult Range(RangeQuery query) => Run?.Range(Store, query) ?? Store.RangeNow(query);

    public KeyValue? GetAt(ReadOnlyMemory<byte> key, long revision) =>
        Range(new RangeQuery(KeyRange.Single(key)) { Revision = new Revision(revision) }).Pairs is [{ } pair]
            ? pair
            : null;

    /// <summary>Whether a key has this prefix at a revision (0: the newest).</summary>
    public bool HasAny(string prefix, long revision = 0) =>
        Range(
            new RangeQuery(KeyText.Prefix(prefix))
            {
                Revision = new Revision(revision),
                Limit = 1,
                KeysOnly = true,
            }
        ).Pairs.Count > 0;

    /// <summary>A transaction waits for nothing: its commit finds a stale read out.</summary>
    public ValueTask<KeyValue?> GetAsync(ReadOnlyMemory<byte> key, ReadConsistency consistency, CancellationToken ct) =>
        Run is null ? Store.GetAsync(key, consistency, ct) : new(Get(key));

    /// <inheritdoc cref="GetAsync"/>
    public ValueTask<RangeResult> RangeAsync(RangeQuery query, ReadConsistency consistency, CancellationToken ct) =>
        Run is null ? Store.RangeAsync(query, consistency, ct) : new(Range(query));

    /// <summary>
    /// The consistency for a read whose revision must be as fresh for all these keys (G7). A decorator may change keys,
    /// and cannot see a scope. So there a barrier waits for all keys.
    /// </summary>
    public async ValueTask<ReadConsistency> CoverAsync(
        ReadConsistency consistency,
        KeyRange[] scope,
        CancellationToken ct
    ) =>
        !consistency.IsLinearizable || Run is not null ? consistency
        : Store is LoomStore ? consistency with { Scope = scope }
        : ReadConsistency.AtLeast(await Store.ReadBarrierAsync(ct).ConfigureAwait(false));
}
