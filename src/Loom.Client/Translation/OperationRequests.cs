using Google.Protobuf;
using Loom.Client.Protos;
using Loom.Core.Commands;

namespace Loom.Client.Translation;

/// <summary>
/// Wraps an operation into a request, in the encoding of the log (rule P9). Keys and values are copied, because a
/// request may still be on its way when its caller has cancelled and reuses the memory.
/// </summary>
internal static class OperationRequests
{
    /// <summary>
    /// The max depth of nested transactions. Their results come back as protobuf, which parses messages up to 100
    /// levels deep, and each transaction takes two levels.
    /// </summary>
    private const int MaxNesting = 40;

    /// <summary>
    /// The max keys of a read that may share a request with other calls (rule P8). The server returns up to 256 KiB for
    /// such a read, so this many records of over 3 KiB fit. With larger ones, the client repeats the read alone.
    /// </summary>
    private const int FewKeys = 64;

    /// <summary>Returns the request for a range or a read-only transaction.</summary>
    /// <param name="read">The operation.</param>
    /// <param name="maxBytes">The max size of the response, or 0 for no limit.</param>
    public static ReadRequest Read(Operation read, long maxBytes = 0) =>
        new()
        {
            Operation = Encode(read),
            MaxBytes = maxBytes,
            MayReturnMany = !ReadsFewKeys(read),
            MayTakeLong = IsUnlimited(read),
        };

    /// <summary>Returns the request for a put, a delete or a transaction that can write.</summary>
    /// <param name="write">The operation.</param>
    /// <param name="maxBytes">The max size of the response, or 0 for no limit.</param>
    /// <exception cref="LoomException">TooManyOperations, if a transaction is nested too deeply.</exception>
    public static StoreWrite Write(Operation write, long maxBytes = 0)
    {
        RequireShallow(write, depth: 0);
        return new()
        {
            Operation = Encode(write),
            MaxBytes = maxBytes,
            ReturnsValues = ReturnsValues(write),
        };
    }

    private static ByteString Encode(Operation operation) =>
        UnsafeByteOperations.UnsafeWrap(OperationWriter.Encode(operation));

    private static bool ReadsFewKeys(Operation read) =>
        read switch
        {
            // A query that counts or sorts its range passes all keys in spite of its limit, and would hold up the other
            // calls.
            RangeOperation { Query: { Limit: > 0 and <= FewKeys, SkipsCount: true, CountOnly: false } query } =>
                query.SortTarget == SortTarget.Key,
            NestedOperation { Transaction: { Compares.Count: 0, Success: { Count: <= FewKeys } reads } } => reads.All(
                ReadsOneKey
            ),
            _ => ReadsOneKey(read),
        };

    private static bool IsUnlimited(Operation read) =>
        read is NestedOperation { Transaction: var nested }
            ? nested.Success.Any(IsUnlimited) || nested.Failure.Any(IsUnlimited)
            : read is RangeOperation { Query: { Range.IsSingle: false, Limit: <= 0, Scan: null } };

    private static bool ReadsOneKey(Operation read) => read is RangeOperation { Query.Range.IsSingle: true };

    private static bool ReturnsValues(Operation operation) =>
        operation is NestedOperation { Transaction: var nested }
            ? nested.Success.Any(ReturnsValues) || nested.Failure.Any(ReturnsValues)
            : operation
                is RangeOperation
                    or PutOperation { IncludePrevious: true }
                    or DeleteOperation { IncludePrevious: true };

    private static void RequireShallow(Operation operation, int depth)
    {
        if (operation is not NestedOperation { Transaction: var nested })
        {
            return;
        }

        if (depth > MaxNesting)
        {
            throw new LoomException(
                LoomErrorCode.TooManyOperations,
                $"Through a client, transactions are nested at most {MaxNesting} deep. Nothing was applied. Nest less."
            );
        }

        foreach (Operation inner in nested.Success.Concat(nested.Failure))
        {
            RequireShallow(inner, depth + 1);
        }
    }
}
