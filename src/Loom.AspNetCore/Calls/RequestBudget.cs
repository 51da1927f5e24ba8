using Loom.AspNetCore.Calls.Admission;

namespace Loom.AspNetCore.Calls;

/// <summary>
/// Limits the memory that a request may cost, because two bytes of a request can become an object of a hundred. Each
/// request is charged to its caller. Large JSON requests of the gateway and the dashboard also share a budget while they
/// are read, because each takes several times its size until it is parsed.
/// </summary>
/// <param name="maxJsonBytes">The max size of one request as JSON text. gRPC has its own limit for a message.</param>
/// <param name="maxParts">The max number of parts in one request. A part is a protobuf field or a JSON value.</param>
/// <param name="budget">The memory for all JSON requests that are being read.</param>
/// <param name="connection">The id of the connection whose share these requests count towards.</param>
/// <param name="ticket">The ticket of the call, whose account is charged for requests of any size.</param>
internal sealed class RequestBudget(
    int maxJsonBytes,
    int maxParts,
    MemoryBudget budget,
    string connection = "",
    CallTicket? ticket = null
)
{
    /// <summary>The memory that a request may take without any of the shared budget. A larger one takes multiples of it.</summary>
    public const int FreeBytes = 64 << 10;

    /// <summary>
    /// The size up to which a request needs no memory from the shared budget, whatever is in it. Each protobuf field or
    /// JSON value takes at least two bytes, so such a request cannot have many.
    /// </summary>
    public const int SmallBytes = FreeBytes / (1 + (BytesPerPart / 2));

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
    /// The divisor that gives the memory for all JSON requests together: they get a sixteenth of the process's memory, but
    /// always room for four of the largest requests.
    /// </summary>
    private const int PartOfMemory = 16;
    private const int LargestAtATime = 4;

    /// <summary>The max size of a request without a login. Logins and renewals are far smaller.</summary>
    private const int StrangerBytes = 16 << 10;

    private Holder Holder => new(ticket?.Account, connection);

    public int MaxJsonBytes => maxJsonBytes;

    public int MaxParts => maxParts;

    public static RequestBudget For(ApiLimits limits)
    {
        long part = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / PartOfMemory;
        long bytes = Math.Max(part, LargestAtATime * LargestCost(limits));
        return new(JsonBytesOf(limits), PartsOf(limits), new MemoryBudget(bytes, share: bytes / 2));
    }

    /// <summary>Returns the memory that the largest request of etcd's API takes.</summary>
    public static long LargestCost(ApiLimits limits) => Cost(JsonBytesOf(limits), PartsOf(limits));

    /// <summary>
    /// Returns an instance that shares this memory budget, but has other limits for one request: on its bytes as JSON,
    /// and on its number of fields or JSON values.
    /// </summary>
    public RequestBudget With(int jsonBytes, int parts) => new(jsonBytes, parts, budget);

    /// <summary>
    /// Returns a view of the same budget for one call, whose memory counts towards the shares of its account and
    /// its connection.
    /// </summary>
    public RequestBudget Of(HttpContext call) =>
        new(maxJsonBytes, maxParts, budget, call.Connection.Id ?? "", CallTicket.Of(call));

    /// <summary>
    /// Returns the error for a request that is too large for a caller without a login, or null. So such a caller never
    /// takes any of the memory for large requests.
    /// </summary>
    public LoomErrorCode? LoginFault(long bytes, int parts) =>
        bytes > StrangerBytes || Cost(bytes, parts) > FreeBytes ? ticket?.LoginFault : null;

    /// <summary>
    /// Charges the caller for a request of so many bytes and parts (fields or JSON values). Returns false if its share
    /// has no room.
    /// </summary>
    public bool TryCharge(long bytes, int parts) => ticket?.TryCoverRequest(Cost(bytes, parts)) != false;

    /// <summary>
    /// Waits until the budget has room for a JSON request of this length, before any of it is read. Returns null if the
    /// request needs no room, or if too many wait.
    /// </summary>
    public async ValueTask<MemoryBudget.Lease?> ReserveAsync(long length, CancellationToken cancellationToken)
    {
        if (length <= FreeBytes || length > maxJsonBytes || ticket?.LoginFault is not null)
        {
            return null;
        }

        // The extra step is for the request's parts, which are not known yet.
        MemoryBudget.Lease? lease = budget.Request(Holder, InSteps(length) + FreeBytes);
        try
        {
            await (lease?.Granted.Task ?? Task.CompletedTask).WaitAsync(cancellationToken);
            return lease;
        }
        catch (OperationCanceledException)
        {
            lease?.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Reserves more memory for a JSON request that is being read, until <paramref name="held"/> covers its bytes and
    /// its values so far. Returns false if there is no room.
    /// </summary>
    public bool TryGrow(ref MemoryBudget.Lease? held, long bytes, int parts)
    {
        if (!TryCharge(bytes, parts))
        {
            return false;
        }

        long cost = Cost(bytes, parts);
        if (cost <= FreeBytes || cost <= held?.Bytes)
        {
            return true;
        }

        held ??= budget.Begin(Holder);
        return budget.TryGrow(held, InSteps(cost));
    }

    private static long InSteps(long bytes) => (bytes + FreeBytes - 1) / FreeBytes * FreeBytes;

    private static int JsonBytesOf(ApiLimits limits) =>
        (int)Math.Min(int.MaxValue, (long)limits.MaxMessageBytes * JsonGrowth);

    private static int PartsOf(ApiLimits limits) =>
        (int)Math.Min(int.MaxValue, PlainParts + ((long)limits.MaxTxnOperations * PartsPerOperation));

    private static long Cost(long bytes, int parts) => bytes + ((long)parts * BytesPerPart);
}
