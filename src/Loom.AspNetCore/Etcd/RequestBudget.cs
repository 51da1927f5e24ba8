namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Limits the memory that requests may cost: each one alone, and all that are being read together. The limit is needed
/// because a caller can send a request without a password, and two bytes of it can become an object of a hundred. gRPC,
/// the JSON gateway and the dashboard share one budget.
/// </summary>
/// <param name="maxJsonBytes">The max size of one request as JSON text. gRPC has its own limit for a message.</param>
/// <param name="maxParts">The max number of parts in one request. A part is a protobuf field or a JSON value.</param>
/// <param name="budget">The memory for all requests that are being read.</param>
/// <param name="connection">The id of the connection whose share these requests count towards.</param>
internal sealed class RequestBudget(int maxJsonBytes, int maxParts, MemoryBudget budget, string connection = "")
{
    /// <summary>
    /// The size up to which a request needs no memory from the shared budget, whatever is in it. Each protobuf field or
    /// JSON value takes at least two bytes, so such a request cannot have many.
    /// </summary>
    public const int SmallBytes = MemoryBudget.FreeBytes / (1 + (BytesPerPart / 2));

    /// <summary>
    /// The estimated memory that one protobuf field or JSON value of a request takes beside its text: the parser's
    /// rows, and the object or the entry that it becomes.
    /// </summary>
    private const int BytesPerPart = 128;

    /// <summary>
    /// The factor by which a message may be larger as JSON, because of base64 and the names of its fields.
    /// </summary>
    private const int JsonGrowth = 4;

    /// <summary>
    /// How many protobuf fields or JSON values any request may have, in addition to the allowance for each of its
    /// operations. It is far more than a normal request needs: a transaction with a condition and two puts has 25
    /// values.
    /// </summary>
    private const int PlainParts = 65_536;
    private const int PartsPerOperation = 32;

    /// <summary>
    /// The divisor that gives the memory for all requests together: they get a sixteenth of the process's memory, but
    /// always room for four of the largest requests.
    /// </summary>
    private const int PartOfMemory = 16;
    private const int LargestAtATime = 4;

    public int MaxJsonBytes => maxJsonBytes;

    public int MaxParts => maxParts;

    public static RequestBudget For(EtcdLimits limits)
    {
        int bytes = (int)Math.Min(int.MaxValue, (long)limits.MaxMessageBytes * JsonGrowth);
        int parts = (int)Math.Min(int.MaxValue, PlainParts + ((long)limits.MaxTxnOperations * PartsPerOperation));
        return new RequestBudget(
            bytes,
            parts,
            MemoryBudget.OfMemory(PartOfMemory, LargestAtATime * Cost(bytes, parts))
        );
    }

    /// <summary>
    /// Returns an instance that shares this memory budget, but has other limits for one request: on its bytes as JSON,
    /// and on its number of fields or JSON values.
    /// </summary>
    public RequestBudget With(int jsonBytes, int parts) => new(jsonBytes, parts, budget);

    /// <summary>
    /// Returns a view of the same budget for one call, whose memory counts towards the share of its connection.
    /// </summary>
    public RequestBudget Of(HttpContext call) => new(maxJsonBytes, maxParts, budget, call.Connection.Id ?? "");

    /// <summary>
    /// Reserves more memory for a request that is being read, until <paramref name="held"/> covers its bytes and its
    /// parts (fields or JSON values) so far. Returns false if the budget has no room.
    /// </summary>
    public bool TryGrow(ref long held, long bytes, int parts) =>
        budget.TryGrow(connection, ref held, Cost(bytes, parts));

    public void Give(ref long held) => budget.Give(connection, ref held);

    private static long Cost(long bytes, int parts) => bytes + ((long)parts * BytesPerPart);
}
