using Google.Protobuf;
using Google.Protobuf.Collections;
using Grpc.Core;
using Wire = Loom.Etcd.Protos;

namespace Loom.Etcd.Translation;

/// <summary>Converts etcd's protobuf requests into the store's operations.</summary>
/// <remarks>It validates the form of a request in the same order as etcd, so that a request with several faults gets
/// the same error. The store checks all that depends on its state. Keys and values are not copied, because the parser
/// has made them for this request alone.</remarks>
internal static class RequestTranslation
{
    public static RangeQuery Range(Wire.RangeRequest request, long maxBytes = 0)
    {
        if (request.Key.IsEmpty)
        {
            throw EtcdError.Refused(LoomErrorCode.EmptyKey);
        }

        if (
            request.SortTarget is < Wire.RangeRequest.Types.SortTarget.Key or > Wire.RangeRequest.Types.SortTarget.Value
        )
        {
            // etcd 3.6 refuses an unknown sort target too.
            throw EtcdError.Refused(LoomErrorCode.InvalidSort);
        }

        // With an unknown order etcd sorts nothing, whatever the target, so the result is in key order.
        bool known =
            request.SortOrder
            is >= Wire.RangeRequest.Types.SortOrder.None
                and <= Wire.RangeRequest.Types.SortOrder.Descend;
        return new RangeQuery(Keys(request.Key, request.RangeEnd))
        {
            Limit = request.Limit,
            Revision = new Revision(request.Revision),
            SortOrder = known ? (SortOrder)request.SortOrder : SortOrder.None,
            SortTarget = known ? (SortTarget)request.SortTarget : SortTarget.Key,
            KeysOnly = request.KeysOnly,
            CountOnly = request.CountOnly,
            MinModRevision = new Revision(request.MinModRevision),
            MaxModRevision = new Revision(request.MaxModRevision),
            MinCreateRevision = new Revision(request.MinCreateRevision),
            MaxCreateRevision = new Revision(request.MaxCreateRevision),
            MaxBytes = maxBytes,
        };
    }

    public static RangeQuery StreamedRange(Wire.RangeRequest request)
    {
        RangeQuery query = Range(request);
        string? unsupported =
            query.SortTarget != SortTarget.Key || query.SortOrder == SortOrder.Descend ? "custom sort orders"
            : query.IsFiltered ? "revision filters"
            : null;
        return unsupported is null
            ? query with
            {
                SortOrder = SortOrder.None,
            }
            : throw new RpcException(
                new Status(StatusCode.Unimplemented, $"RangeStream does not support {unsupported}")
            );
    }

    public static PutOperation Put(Wire.PutRequest request)
    {
        if (request.Key.IsEmpty)
        {
            throw EtcdError.Refused(LoomErrorCode.EmptyKey);
        }

        if (request.IgnoreValue && !request.Value.IsEmpty)
        {
            throw EtcdError.Refused(LoomErrorCode.ValueProvided);
        }

        if (request.IgnoreLease && request.Lease != 0)
        {
            throw EtcdError.Refused(LoomErrorCode.LeaseProvided);
        }

        return new PutOperation(request.Key.Memory, request.Value.Memory)
        {
            Lease = new LeaseId(request.Lease),
            IncludePrevious = request.PrevKv,
            KeepValue = request.IgnoreValue,
            KeepLease = request.IgnoreLease,
        };
    }

    public static DeleteOperation Delete(Wire.DeleteRangeRequest request)
    {
        if (request.Key.IsEmpty)
        {
            throw EtcdError.Refused(LoomErrorCode.EmptyKey);
        }

        return new DeleteOperation(Keys(request.Key, request.RangeEnd)) { IncludePrevious = request.PrevKv };
    }

    /// <summary>
    /// Converts a transaction. <paramref name="maxOperations"/> limits the longest of its three lists (conditions,
    /// success and failure), and a nested transaction may use what its parent has left of that limit.
    /// </summary>
    public static Transaction Txn(Wire.TxnRequest request, int maxOperations, long maxBytes = 0)
    {
        int used = Math.Max(request.Compare.Count, Math.Max(request.Success.Count, request.Failure.Count));
        if (used > maxOperations)
        {
            throw EtcdError.Refused(LoomErrorCode.TooManyOperations);
        }

        foreach (Wire.Compare compare in request.Compare)
        {
            if (compare.Key.IsEmpty)
            {
                throw EtcdError.Refused(LoomErrorCode.EmptyKey);
            }
        }

        return new Transaction(
            Compares(request.Compare),
            Operations(request.Success, maxOperations - used),
            Operations(request.Failure, maxOperations - used)
        )
        {
            MaxBytes = maxBytes,
        };
    }

    /// <summary>
    /// Returns whether etcd would serve the transaction from the local replica, which it does if both branches have
    /// only serializable ranges.
    /// </summary>
    public static bool IsSerializable(Wire.TxnRequest request) =>
        AllSerializable(request.Success) && AllSerializable(request.Failure);

    private static bool AllSerializable(RepeatedField<Wire.RequestOp> operations)
    {
        foreach (Wire.RequestOp operation in operations)
        {
            if (operation.RequestRange is not { Serializable: true })
            {
                return false;
            }
        }

        return true;
    }

    private static List<Operation> Operations(RepeatedField<Wire.RequestOp> operations, int maxOperations)
    {
        List<Operation> list = new(operations.Count);
        foreach (Wire.RequestOp operation in operations)
        {
            list.Add(
                operation.RequestCase switch
                {
                    Wire.RequestOp.RequestOneofCase.RequestRange => new RangeOperation(Range(operation.RequestRange)),
                    Wire.RequestOp.RequestOneofCase.RequestPut => Put(operation.RequestPut),
                    Wire.RequestOp.RequestOneofCase.RequestDeleteRange => Delete(operation.RequestDeleteRange),
                    Wire.RequestOp.RequestOneofCase.RequestTxn => new NestedOperation(
                        Txn(operation.RequestTxn, maxOperations)
                    ),

                    // For an empty operation etcd says "key not found".
                    _ => throw EtcdError.Refused(LoomErrorCode.KeyNotFound),
                }
            );
        }

        return list;
    }

    private static List<Compare> Compares(RepeatedField<Wire.Compare> compares)
    {
        List<Compare> list = new(compares.Count);
        foreach (Wire.Compare compare in compares)
        {
            if (Translate(compare) is { } translated)
            {
                list.Add(translated);
            }
        }

        return list;
    }

    /// <summary>
    /// Converts a condition, or returns null if it always holds. It copies etcd's treatment of odd conditions: a
    /// missing or mismatched operand is zero, an unknown result holds (though comparing a value still needs the key to
    /// exist), and an unknown target compares as equal.
    /// </summary>
    private static Compare? Translate(Wire.Compare compare)
    {
        KeyRange keys = Keys(compare.Key, compare.RangeEnd);
        bool knownResult =
            compare.Result
            is >= Wire.Compare.Types.CompareResult.Equal
                and <= Wire.Compare.Types.CompareResult.NotEqual;
        bool knownTarget =
            compare.Target is >= Wire.Compare.Types.CompareTarget.Version and <= Wire.Compare.Types.CompareTarget.Lease;
        if (!knownTarget)
        {
            return !knownResult || compare.Result == Wire.Compare.Types.CompareResult.Equal
                ? null
                : new Compare(keys, CompareTarget.Version, CompareOperator.Less);
        }

        if (!knownResult)
        {
            return compare.Target == Wire.Compare.Types.CompareTarget.Value
                ? new Compare(keys, CompareTarget.Version, CompareOperator.Greater)
                : null;
        }

        CompareOperator result = (CompareOperator)compare.Result;
        return compare.Target switch
        {
            Wire.Compare.Types.CompareTarget.Version => new Compare(
                keys,
                CompareTarget.Version,
                result,
                compare.HasVersion ? compare.Version : 0
            ),
            Wire.Compare.Types.CompareTarget.Create => new Compare(
                keys,
                CompareTarget.Create,
                result,
                compare.HasCreateRevision ? compare.CreateRevision : 0
            ),
            Wire.Compare.Types.CompareTarget.Mod => new Compare(
                keys,
                CompareTarget.Mod,
                result,
                compare.HasModRevision ? compare.ModRevision : 0
            ),
            Wire.Compare.Types.CompareTarget.Lease => new Compare(
                keys,
                CompareTarget.Lease,
                result,
                compare.HasLease ? compare.Lease : 0
            ),
            Wire.Compare.Types.CompareTarget.Value => new Compare(
                keys,
                CompareTarget.Value,
                result,
                0,
                compare.HasValue ? compare.Value.Memory : default
            ),
            _ => throw new ArgumentOutOfRangeException(nameof(compare)),
        };
    }

    private static KeyRange Keys(ByteString key, ByteString end) => new(key.Memory, end.Memory);
}
