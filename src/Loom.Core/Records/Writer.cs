namespace Loom.Store.Records;

/// <summary>Where typed writes go: to the store, or through a fence on it. Reads and leases need no fence.</summary>
internal readonly record struct Writer(ILoomStore Store, ILoomKeys Keys)
{
    /// <summary>Inside the function of an update, a write would wait for that update. So it is refused here.</summary>
    public WriteOrder Order
    {
        get
        {
            TransactionReads.ThrowIfInside(Store);
            return WriteOrder.Of(Store);
        }
    }

    /// <summary>How long a write may wait for the earlier ones of its key, and try again.</summary>
    public TimeSpan Timeout { get; init; } = Attempts.DefaultTimeout;

    /// <summary>The store has a write when the call returns. So a later one cannot pass it.</summary>
    public bool SendsAtOnce => Keys is not FencedStore { IsChecked: false };

    public CommitLoop Loop =>
        new(Store, Keys is FencedStore fence ? (built, ct) => fence.TransactAsync(built, null, ct) : null)
        {
            Timeout = Timeout,
        };

    public static Writer Of(ILoomKeys store) =>
        store switch
        {
            ILoomStore own => new(own, own),
            FencedStore fence => new(fence.Unfenced, fence),
            null => throw new ArgumentNullException(nameof(store)),
            _ => throw new ArgumentException("Pass an ILoomStore or a FencedStore.", nameof(store)),
        };
}
