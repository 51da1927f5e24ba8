using Google.Protobuf;
using Loom.Raft.Options;
using Loom.Store.Model;

namespace Loom.AspNetCore.Etcd;

/// <summary>The limits that shape etcd's API, with its defaults.</summary>
internal sealed record EtcdLimits
{
    /// <summary>
    /// How far beyond <see cref="MaxRequestBytes"/> gRPC itself still takes a message: etcd responds with two codes, one
    /// per limit.
    /// </summary>
    public const int GrpcOverheadBytes = 512 * 1024;

    /// <summary>
    /// The log holds a write in its own encoding, which may be a little longer than etcd's: the wire's limit should be
    /// the one that decides.
    /// </summary>
    private const int EncodingBytes = 64 * 1024;

    /// <summary>The largest <see cref="MaxRequestBytes"/> with which a store opens.</summary>
    public const int MaxRequestBytesLimit = LoomOptions.MaxRequestBytesLimit - EncodingBytes;

    /// <summary>
    /// etcd measures not the request but the raft entry around it: a header with a random id of up to 64 bits (tags and
    /// lengths 4 bytes, the id up to 10), and the tag of the request.
    /// </summary>
    private const int EntryHeaderBytes = 4 + 10 + 1;

    /// <summary>The largest request that a client may send, as etcd measures it.</summary>
    public static RangeOption<int> RequestBytes { get; } =
        StoreOptionTable.MaxRequestBytes with
        {
            Most = MaxRequestBytesLimit,
        };

    /// <summary>Memory for all large responses together, while they are read and sent.</summary>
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

    /// <summary>How long a response waits for its client to take more of it. etcd waits for ever.</summary>
    public TimeSpan ResponseTimeout { get; init; } = TimeSpan.FromSeconds(60);

    public long ResponseMemoryBytes { get; init; } = ResponseMemory.Default;

    /// <summary>How long a large response waits for its turn.</summary>
    public TimeSpan QueueTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long the JSON gateway waits for a request that has begun to arrive.</summary>
    public TimeSpan BodyTimeout { get; init; } = TimeSpan.FromSeconds(30);

    public int MaxMessageBytes => MaxRequestBytes + GrpcOverheadBytes;

    /// <summary>What the store must accept for a request of <see cref="MaxRequestBytes"/>.</summary>
    public int MaxEncodedBytes => MaxRequestBytes + EncodingBytes;

    /// <summary>
    /// True when etcd would call a write too large. Its id is a byte shorter in half of its members, so one size is
    /// refused here that some of them take.
    /// </summary>
    public bool IsTooLarge(IMessage request)
    {
        int size = request.CalculateSize();
        return EntryHeaderBytes + CodedOutputStream.ComputeLengthSize(size) + size > MaxRequestBytes;
    }
}
