using System.Runtime.InteropServices;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// What applying a command costs beyond its own length, while all writes of the cluster wait for it: keys that are
/// looked at, and bytes of records that are read or returned.
/// It is counted against the published state before the command is proposed, in the index alone where that knows. Apply
/// refuses nothing for it: an entry must have the same outcome at every replay.
/// </summary>
/// <remarks>
/// The state may grow before the command is applied, but by no more than is in flight (P5). Both branches count,
/// because which one will run is not known. One delete of any size is free, as on etcd: it costs each of its keys once.
/// So are a few reads of single keys: ordinary commands look nothing up here.
/// </remarks>
internal ref struct RequestWork(ReadView state)
{
    /// <summary>Keys that a command may look at, at less than 100 ns each.</summary>
    public const long MaxKeys = 1_000_000;

    /// <summary>Bytes of records that it may read.</summary>
    public const long MaxBytes = 64 << 20;

    private const int FreeReads = 4;

    private long keys;
    private long bytes;
    private long largestDelete;
    private int reads;

    /// <summary>Whether a command is within the budget.</summary>
    public static bool Allows(Command command, in ReadView state) =>
        command switch
        {
            TransactionCommand transaction => new RequestWork(state).Add(transaction.Transaction),
            DeleteCommand delete => !delete.Delete.IncludePrevious || new RequestWork(state).Add(delete.Delete),

            // These look at no more than they name.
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
            bool walks = !compare.Range.IsSingle && compare.Target != Compare.CountTarget;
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
        // What the index decides is read only as far as the limit lets it through (RangeRule). In key order that can be
        // summed; otherwise few records are as free as single keys, and many count as all.
        bool isByValue = query.SortTarget == SortTarget.Value;
        bool isInKeyOrder =
            query.SortTarget == SortTarget.Key
            && query.SortOrder is SortOrder.None or SortOrder.Ascend
            && !query.IsFiltered;

        // Of an old revision the index may not know what decides, and then every record is read for it.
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
                    // Compaction has passed the revision that is asked for, and apply refuses that without reading.
                    // What else the command does still counts: its conditions run before that.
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
    /// Sums what the records weigh, until it is too much, or a page of them must be read for that. Of keys alone a
    /// record is read only where it has something that the index does not know, such as its lease.
    /// </summary>
    private struct Weigher(long bytes, long limit, bool isKeysOnly) : IKeyVisitor
    {
        private const int DashboardKeys = 16;

        public long Bytes { get; private set; } = bytes;

        /// <summary>Keys that the limit still lets through; 0: there is none.</summary>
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

            if (Unknown?.Count == DashboardKeys)
            {
                Next = [.. key, 0];
                return false;
            }

            return true;
        }
    }
}
