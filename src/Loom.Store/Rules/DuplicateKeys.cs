using System.Runtime.InteropServices;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// etcd's check for keys written twice, in both branches, taken or not: no key is put twice, nor put and deleted, at
/// one level or across nesting;
/// the two branches of one nested transaction exclude each other and may put the same key; overlapping deletes are
/// fine.
/// As in etcd, a delete of "everything from a key on" (End = one zero byte) conflicts with nothing, and neither does a
/// nested delete with a put nested before it.
/// </summary>
/// <remarks>
/// It runs before a proposal and again in apply, so it may cost little more than reading the request. All put keys are
/// sorted once; from then on a key is its rank, and a delete a range of ranks.
/// One walk over the operations keeps what may meet the next put in force. Of two branches that exclude each other the
/// smaller is taken out while the larger is walked:
/// so nothing is moved more often than log n times, however the transactions are nested.
/// </remarks>
internal sealed class DuplicateKeys
{
    private readonly List<ReadOnlyMemory<byte>> putKeys = [];
    private readonly List<KeyRange> deleteRanges = [];

    /// <summary>Rank of each put's key: equal keys have the same.</summary>
    private int[] puts = [];

    /// <summary>Ranks that each delete covers.</summary>
    private (int From, int To)[] deletes = [];

    /// <summary>Puts in force, by rank.</summary>
    private int[] putCounts = [];
    private RankCounts deleteCounts = new(0);

    private DuplicateKeys() { }

    public static bool Has(Transaction transaction) =>
        (MayMeet(transaction.Success) || MayMeet(transaction.Failure)) && new DuplicateKeys().Find(transaction);

    /// <summary>False for most lists: they delete no range, and all keys that they write have different hashes.</summary>
    private static bool MayMeet(IReadOnlyList<Operation> operations)
    {
        if (operations is [] or [not NestedOperation])
        {
            return false;
        }

        List<ulong> hashes = new(operations.Count);
        bool mayMeet = !TryHash(operations, hashes);
        Span<ulong> all = CollectionsMarshal.AsSpan(hashes);
        all.Sort();
        for (int i = 1; i < all.Length; i++)
        {
            mayMeet |= all[i] == all[i - 1];
        }

        return mayMeet;
    }

    private static bool TryHash(IReadOnlyList<Operation> operations, List<ulong> hashes)
    {
        foreach (Operation operation in operations.Each())
        {
            switch (operation)
            {
                case PutOperation put:
                    hashes.Add(KeyEquality.Hash(put.Key.Span));
                    break;
                case DeleteOperation { Range.IsSingle: true } delete:
                    hashes.Add(KeyEquality.Hash(delete.Range.Start.Span));
                    break;
                case NestedOperation { Transaction: var inner }
                    when TryHash(inner.Success, hashes) && TryHash(inner.Failure, hashes):
                case RangeOperation or ConflictOperation:
                    break;
                case DeleteOperation or NestedOperation:
                    return false;
                default:
                    throw new ArgumentOutOfRangeException(nameof(operations));
            }
        }

        return true;
    }

    private bool Find(Transaction transaction)
    {
        Branch success = Gather(transaction.Success);
        Branch failure = Gather(transaction.Failure);
        if (putKeys.Count == 0)
        {
            return false;
        }

        Rank();
        return Meets(success, failure);
    }

    private Branch Gather(IReadOnlyList<Operation> operations)
    {
        if (operations.Count == 0)
        {
            return Branch.Empty;
        }

        Branch branch = new() { FirstPut = putKeys.Count, FirstDelete = deleteRanges.Count };
        int nested = 0;
        foreach (Operation operation in operations)
        {
            switch (operation)
            {
                case PutOperation put:
                    putKeys.Add(put.Key);
                    break;
                case DeleteOperation delete:
                    if (!delete.Range.IsOpenEnded() && !delete.Range.IsEmpty())
                    {
                        deleteRanges.Add(delete.Range);
                    }

                    break;
                case NestedOperation:
                    nested++;
                    break;
                case RangeOperation or ConflictOperation:
                    break;
                default:
                    throw new ArgumentOutOfRangeException(nameof(operations));
            }
        }

        branch.OwnPutsEnd = putKeys.Count;
        branch.OwnDeletesEnd = deleteRanges.Count;
        branch.Nested = nested == 0 ? [] : new (Branch, Branch)[nested];
        for (int i = operations.Count - 1; nested > 0; i--)
        {
            if (operations[i] is NestedOperation { Transaction: { } inner })
            {
                branch.Nested[--nested] = (Gather(inner.Success), Gather(inner.Failure));
            }
        }

        branch.PutsEnd = putKeys.Count;
        branch.DeletesEnd = deleteRanges.Count;
        return branch;
    }

    private void Rank()
    {
        ReadOnlyMemory<byte>[] keys = [.. putKeys];
        int[] order = new int[keys.Length];
        for (int i = 0; i < order.Length; i++)
        {
            order[i] = i;
        }

        Array.Sort(keys, order, ByteOrder.Instance);
        puts = new int[keys.Length];
        int distinct = 0;
        for (int i = 0; i < keys.Length; i++)
        {
            if (i > 0 && !keys[i].Span.SequenceEqual(keys[distinct - 1].Span))
            {
                keys[distinct++] = keys[i];
            }
            else if (i == 0)
            {
                distinct = 1;
            }

            puts[order[i]] = distinct - 1;
        }

        putCounts = new int[distinct];
        deleteCounts = new RankCounts(distinct);
        ReadOnlySpan<ReadOnlyMemory<byte>> ranked = keys.AsSpan(0, distinct);
        deletes = new (int, int)[deleteRanges.Count];
        for (int i = 0; i < deletes.Length; i++)
        {
            KeyRange range = deleteRanges[i];
            int from = FirstFrom(ranked, range.Start);
            deletes[i] = (
                from,
                !range.IsSingle ? FirstFrom(ranked, range.End)
                : from < distinct && ranked[from].Span.SequenceEqual(range.Start.Span) ? from + 1
                : from
            );
        }
    }

    private static int FirstFrom(ReadOnlySpan<ReadOnlyMemory<byte>> ranked, ReadOnlyMemory<byte> key)
    {
        int at = ranked.BinarySearch(key, ByteOrder.Instance);
        return at >= 0 ? at : ~at;
    }

    /// <summary>
    /// Whether a put in a branch meets what is in force, or another of the branch. Leaves all of the branch in force.
    /// </summary>
    private bool Meets(Branch branch)
    {
        // Deletes of this level first: puts nested below it must not meet them either.
        Count(branch.FirstDelete, branch.OwnDeletesEnd, 1);
        foreach ((Branch success, Branch failure) in branch.Nested)
        {
            if (Meets(success, failure))
            {
                return true;
            }
        }

        for (int i = branch.FirstPut; i < branch.OwnPutsEnd; i++)
        {
            if (putCounts[puts[i]]++ > 0 || deleteCounts.At(puts[i]) > 0)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The same of two branches that exclude each other.</summary>
    private bool Meets(Branch success, Branch failure)
    {
        (Branch small, Branch large) = success.Size <= failure.Size ? (success, failure) : (failure, success);
        if (Meets(small))
        {
            return true;
        }

        Count(small, -1);
        if (Meets(large))
        {
            return true;
        }

        Count(small, 1);
        return false;
    }

    private void Count(Branch branch, int change)
    {
        Count(branch.FirstDelete, branch.DeletesEnd, change);
        for (int i = branch.FirstPut; i < branch.PutsEnd; i++)
        {
            putCounts[puts[i]] += change;
        }
    }

    private void Count(int firstDelete, int end, int change)
    {
        for (int i = firstDelete; i < end; i++)
        {
            (int from, int to) = deletes[i];
            if (from < to)
            {
                deleteCounts.Add(from, to, change);
            }
        }
    }

    /// <summary>
    /// One list of operations: its own ones first, then those nested in it, each a range of the gathered ones.
    /// </summary>
    private sealed class Branch
    {
        public static Branch Empty { get; } = new();

        public int FirstPut { get; init; }

        public int OwnPutsEnd { get; set; }

        public int PutsEnd { get; set; }

        public int FirstDelete { get; init; }

        public int OwnDeletesEnd { get; set; }

        public int DeletesEnd { get; set; }

        public (Branch Success, Branch Failure)[] Nested { get; set; } = [];

        public int Size => PutsEnd - FirstPut + DeletesEnd - FirstDelete;
    }

    /// <summary>How many ranges cover a rank: a Fenwick tree of the differences between neighbours.</summary>
    private sealed class RankCounts(int ranks)
    {
        private readonly int[] sums = new int[ranks + 1];

        public void Add(int from, int to, int change)
        {
            Add(from, change);
            Add(to, -change);
        }

        public int At(int rank)
        {
            int sum = 0;
            for (int i = rank + 1; i > 0; i &= i - 1)
            {
                sum += sums[i];
            }

            return sum;
        }

        private void Add(int rank, int change)
        {
            for (int i = rank + 1; i < sums.Length; i += i & -i)
            {
                sums[i] += change;
            }
        }
    }
}
