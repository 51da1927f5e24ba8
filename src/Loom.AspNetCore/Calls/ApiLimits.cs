using Loom.Raft.Options;
using Loom.Store.Model;

namespace Loom.AspNetCore.Calls;

/// <summary>The limits on requests and responses of the client port, with their defaults.</summary>
internal sealed record ApiLimits
{
    /// <summary>
    /// How far beyond <see cref="MaxRequestBytes"/> gRPC itself still accepts a message. etcd has the same two limits,
    /// and responds with a different code for each.
    /// </summary>
    public const int GrpcOverheadBytes = 512 * 1024;

    /// <summary>
    /// The extra bytes that the store allows for a write. The log holds a write in its own encoding, which may be a
    /// little longer than etcd's, and the limit on the wire should be the one that decides.
    /// </summary>
    private const int EncodingBytes = 64 * 1024;

    /// <summary>The largest <see cref="MaxRequestBytes"/> with which a store opens.</summary>
    public const int MaxRequestBytesLimit = LoomOptions.MaxRequestBytesLimit - EncodingBytes;

    /// <summary>The option that sets the max size of a client's request, as etcd measures it.</summary>
    public static RangeOption<int> RequestBytes { get; } =
        StoreOptionTable.MaxRequestBytes with
        {
            Most = MaxRequestBytesLimit,
        };

    /// <summary>
    /// The option that sets the memory for all large responses together, while they are read and sent.
    /// </summary>
    public static RangeOption<long> ResponseMemory { get; } =
        new(
            nameof(ResponseMemoryBytes),
            256L << 20,
            OptionText.Bytes,
            "memory for all large responses that are read and sent at a moment, in bytes; beyond it they wait for each other"
        )
        {
            Least = 1 << 20,
        };

    public int MaxTxnOperations { get; init; } = StoreOptionTable.MaxTransactionOperations.Default;

    public int MaxRequestBytes { get; init; } = RequestBytes.Default;

    /// <summary>How long a response waits for its client to receive more of it. etcd waits for ever.</summary>
    public TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(60);

    public long ResponseMemoryBytes { get; init; } = ResponseMemory.Default;

    /// <summary>
    /// The memory for all open calls, with their requests and watches. By default it is a quarter of the memory that
    /// the process may use, but always enough for several of the largest requests.
    /// </summary>
    public long CallMemoryBytes
    {
        get =>
            field > 0
                ? field
                : Math.Max(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4, 8 * RequestBudget.LargestCost(this));
        init;
    }

    /// <summary>
    /// The memory that all copies of one response may take. It may exceed <see cref="ResponseMemoryBytes"/>, so that a
    /// full export works, but not what the process has beside a full key index.
    /// </summary>
    public long LargestResponseBytes { get; init; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4;

    /// <summary>How long a large response waits for memory before its call is refused.</summary>
    public TimeSpan QueueTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long the server waits for the rest of a request that has started to arrive.</summary>
    public TimeSpan BodyTimeout { get; init; } = TimeSpan.FromSeconds(30);

    public int MaxMessageBytes => MaxRequestBytes + GrpcOverheadBytes;

    /// <summary>
    /// The size of write that the store must accept, so that a request of <see cref="MaxRequestBytes"/> fits.
    /// </summary>
    public int MaxEncodedBytes => MaxRequestBytes + EncodingBytes;
}
