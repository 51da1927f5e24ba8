using Loom.Store.Model;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// What requests may cost in memory, one of them and all that are being read. A caller needs no password to send a
/// request, and two bytes of it can become an object of a hundred. gRPC, the JSON gateway and the dashboard share the room.
/// </summary>
/// <param name="maxJsonBytes">Bytes of one request's text as JSON. gRPC has a limit of its own for a message.</param>
/// <param name="maxParts">Parts of one request: fields of protobuf, or values of JSON.</param>
/// <param name="budget">For all requests that are being read.</param>
/// <param name="connection">Whose requests these are.</param>
internal sealed class RequestBudget(int maxJsonBytes, int maxParts, MemoryBudget budget, string connection = "")
{
    /// <summary>A message of so many bytes is small, whatever is in it: a part has at least two.</summary>
    public const int SmallBytes = MemoryBudget.FreeBytes / (1 + (BytesPerPart / 2));

    /// <summary>
    /// What a part takes beside its text: the parser's rows, and the object or the entry that it becomes.
    /// </summary>
    private const int BytesPerPart = 128;

    /// <summary>A message takes more room as JSON: base64, and the names of its fields.</summary>
    private const int JsonGrowth = 4;

    /// <summary>
    /// Far more than an honest request has beside its operations: a condition and two puts in a transaction are 25
    /// values.
    /// </summary>
    private const int PlainParts = 65_536;
    private const int PartsPerOperation = 32;

    /// <summary>A put with its lease and its indexed values has six fields, and a condition has five.</summary>
    private const int PartsPerLoomOperation = 8;

    /// <summary>Of the process's memory, and so many of the largest requests in any case.</summary>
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

    /// <summary>The same room, with other limits for one request.</summary>
    public RequestBudget With(int jsonBytes, int parts) => new(jsonBytes, parts, budget);

    /// <summary>
    /// The same room for Loom.Client, whose transactions are not bound by etcd's limit of operations. A server with little
    /// memory allows only as many parts as one connection has room for.
    /// </summary>
    public RequestBudget ForLoomClient()
    {
        long fitting = (budget.Share - maxJsonBytes - MemoryBudget.FreeBytes) / BytesPerPart;
        long wanted = (long)OperationLimits.MaxOperations * PartsPerLoomOperation;
        return With(maxJsonBytes, (int)Math.Max(maxParts, Math.Min(fitting, wanted)));
    }

    /// <summary>The same room for one call, which counts towards the share of its connection.</summary>
    public RequestBudget Of(HttpContext call) => new(maxJsonBytes, maxParts, budget, call.Connection.Id ?? "");

    /// <summary>Makes what a request holds fit its cost as it grows. False: there is no room.</summary>
    public bool TryGrow(ref long held, long bytes, int parts) =>
        budget.TryGrow(connection, ref held, Cost(bytes, parts));

    public void Give(ref long held) => budget.Give(connection, ref held);

    private static long Cost(long bytes, int parts) => bytes + ((long)parts * BytesPerPart);
}
