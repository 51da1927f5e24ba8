using System.Runtime.InteropServices;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Bounds the work of applying one command, because all other writes of the cluster wait meanwhile. It counts the keys
/// that the command looks at, and the bytes of records that it reads or returns.
/// </summary>
/// <remarks>
/// <para>The work is counted against the published state before the command is proposed, from the index alone where
/// possible. Apply itself refuses nothing for it, because an entry must have the same outcome in every replay. The
/// state may grow until then, but only by what is in flight (rule P5).</para>
/// <para>Both branches of a transaction count, because it is not known yet which will run. As in etcd, one delete of
/// any size is free, because it touches each of its keys once. A few reads of single keys are free too, so ordinary
/// commands look nothing up here.</para>
/// </remarks>
internal ref struct RequestWork(ReadView state)
{
    /// <summary>The max number of keys that a command may look at. Each takes less than 100 ns.</summary>
    public const long MaxKeys = 1_000_000;

    /// <summary>The max bytes of records that a command may read.</summary>
    public const long MaxBytes = 64 << 20;

    private const int FreeReads = 4;

    private long keys;
    private long bytes;
    private long largestDelete;
    private int reads;

    /// <summary>
    /// Returns whether applying a command stays within the limits on the keys that it looks at, and on the bytes of
    /// records that it reads.
    /// </summary>
    public static bool Allows(Command command, in ReadView state) =>
        command switch
        {
            TransactionCommand transaction => new RequestWork(state).Add(transaction.Transaction),
            DeleteCommand delete => !delete.Delete.IncludePrevious || new RequestWork(state).Add(delete.Delete),

            // These look only at the keys that they name.
            PutCommand or ControlCommand => true,
            _ => throw new ArgumentOutOfRangeException(nameof(command)),
        };

    private readonly bool IsWithin => keys - largestDelete <= MaxKeys && bytes <= MaxBytes;

    private bool Add(Transaction transaction)
    {
        foreach (Compare compare in transaction.Compares.Each())
        {
            bool readsRecords = compare.Target == CompareTarget.Value;

            // The index has the count of a range without a walk.
            bool walks = !compare.Range.IsSingle && compare.Target != CompareTarget.Count;
            if ((walks || readsRecords) && !Add(compare.Range, state, readsRecords, 0))
            {
                return false;
            }
        }

        return Add(transaction.Success) && Add(transaction.Failure);
    }

    private bool Add(IReadOnlyList<Operation> operations)
    {
        foreach (Operation operation in operations.Each())
        {
            bool isWithin = operation switch
            {
                PutOperation put => !(put.IncludePrevious || put.ReadsRecord)
                    || Add(KeyRange.Single(put.Key), state, true, 0),
                DeleteOperation delete => Add(delete),
                RangeOperation range => Add(range.Query),
                ConflictOperation => true,
                NestedOperation nested => Add(nested.Transaction),
                _ => throw new ArgumentOutOfRangeException(nameof(operations)),
            };
            if (!isWithin)
            {
                return false;
            }
        }

        return true;
    }

    private bool Add(DeleteOperation delete)
    {
        if (delete.Range.IsSingle && !delete.IncludePrevious)
        {
            return true;
        }

        long before = keys;
        _ = Add(delete.Range, state, delete.IncludePrevious, 0);
        largestDelete = Math.Max(largestDelete, keys - before);
        return IsWithin;
    }

    private bool Add(RangeQuery query)
    {
        // If the index decides which keys pass the limit, only their records are read (see RangeRule). In key order we
        // can add those up. In any other order a small limit is free, like single keys, and a large one counts as all
        // records.
        bool isByValue = query.SortTarget == SortTarget.Value;
        bool isInKeyOrder =
            query.SortTarget == SortTarget.Key
            && query.SortOrder is SortOrder.None or SortOrder.Ascend
            && !query.IsFiltered;

        // At an old revision the index may lack the numbers that decide, and then every record is read.
        bool isFree =
            !isByValue
            && query.Revision.Number <= 0
            && query.Limit is > 0 and <= FreeReads
            && (reads += (int)query.Limit) <= FreeReads;
        bool readsRecords = isByValue || !(query.CountOnly || isFree);
        return Add(
            query.Range,
            query.Revision.Number > 0 ? state.At(query.Revision.Number) : state,
            readsRecords,
            isInKeyOrder && query.Limit is > 0 and < MaxKeys ? query.Limit + 1 : 0,
            query.KeysOnly && !isByValue
        );
    }

    private bool Add(KeyRange range, in ReadView at, bool readsRecords, long limit, bool isKeysOnly = false)
    {
        if (range.IsSingle && ++reads <= FreeReads)
        {
            return true;
        }

        keys += at.Count(range, 0);
        if (readsRecords && IsWithin)
        {
            AddRecords(range, at, limit, isKeysOnly);
        }

        return IsWithin;
    }

    private void AddRecords(KeyRange range, in ReadView at, long limit, bool isKeysOnly)
    {
        List<KeyValue> pairs = [];
        for (Weigher page = new(bytes, limit, isKeysOnly); ; page = new(bytes, page.Left, isKeysOnly))
        {
            at.Visit(range, 0, ref page);
            bytes = page.Bytes;
            if (page.Unknown is { } unknown)
            {
                // The index knows the sizes of newest versions only.
                try
                {
                    at.Read(CollectionsMarshal.AsSpan(unknown), pairs);
                }
                catch (RecordGoneException)
                {
                    // Compaction has passed the requested revision, so apply will refuse the query without reading. The
                    // rest of the command still counts, because its conditions run before that.
                    return;
                }

                foreach (KeyValue pair in pairs)
                {
                    bytes += pair.Key.Length + pair.Value.Length;
                }

                pairs.Clear();
            }

            if (page.Next is not { } next || bytes > MaxBytes)
            {
                return;
            }

            range = range with { Start = next };
        }
    }

    /// <summary>
    /// Adds up the sizes of records, until the sum is too large or a page of them must be read to learn their sizes. In
    /// a query for keys only, a record counts only if it has something that the index does not know, such as its lease.
    /// </summary>
    private struct Weigher(long bytes, long limit, bool isKeysOnly) : IKeyVisitor
    {
        private const int PageKeys = 16;

        public long Bytes { get; private set; } = bytes;

        /// <summary>How many more keys the limit of the range query allows, or 0 if the query has no limit.</summary>
        public long Left { get; private set; } = limit;

        public List<RecordKey>? Unknown { get; private set; }

        public byte[]? Next { get; private set; }

        public bool Visit(ReadOnlySpan<byte> key, in KeyHead head)
        {
            if (head.Mark.Bytes == 0)
            {
                (Unknown ??= []).Add(head.At);
            }

            Bytes += isKeysOnly && head is { IsKnown: true, Mark.HasLease: false } ? 0 : head.Mark.Bytes;
            if (Bytes > MaxBytes || (Left > 0 && --Left == 0))
            {
                return false;
            }

            if (Unknown?.Count == PageKeys)
            {
                Next = [.. key, 0];
                return false;
            }

            return true;
        }
    }
}
