using System.Runtime.InteropServices;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>
/// Finds a key that a transaction writes twice, by etcd's rules. No key may be put twice, or both put and deleted, at
/// one level or across nesting. Both branches are checked, whether taken or not.
/// </summary>
/// <remarks>
/// <para>The two branches of one transaction exclude each other, so they may put the same key. Deletes may overlap. As
/// in etcd, a delete of everything from a key on (whose end is one zero byte) conflicts with nothing, and a nested
/// delete does not conflict with a put that is nested before it.</para>
/// <para>The check runs before the proposal and again in apply, so it must cost little more than reading the request.
/// All keys of puts are sorted once. From then on a key is just its <i>rank</i> in that order, and a delete is a range
/// of ranks. One walk over the operations counts the <i>active</i> writes, which are those that could collide with the
/// next put. Of two branches that exclude each other, the smaller is deactivated while the larger is walked. So no
/// write is moved more than log n times, however the transactions are nested.</para>
/// </remarks>
internal sealed class DuplicateKeys
{
    private readonly List<ReadOnlyMemory<byte>> putKeys = [];
    private readonly List<KeyRange> deleteRanges = [];

    /// <summary>
    /// The key of each put in the transaction, as its rank in key order. Equal keys have the same rank.
    /// </summary>
    private int[] puts = [];

    /// <summary>The keys that each delete in the transaction covers, as a range of ranks in key order.</summary>
    private (int From, int To)[] deletes = [];

    /// <summary>
    /// For each key, by its rank in key order, how many puts the check has counted that may run together with the
    /// current one.
    /// </summary>
    private int[] putCounts = [];
    private RankCounts deleteCounts = new(0);

    private DuplicateKeys() { }

    public static bool Has(Transaction transaction) =>
        (MayMeet(transaction.Success) || MayMeet(transaction.Failure)) && new DuplicateKeys().Find(transaction);

    /// <summary>
    /// Returns false if a list of operations surely writes no key twice, because it deletes no range and its written
    /// keys all have different hashes. This quick test settles most lists.
    /// </summary>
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
                case IndexOperation or RangeOperation or ConflictOperation:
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
                case IndexOperation or RangeOperation or ConflictOperation:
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
    /// Returns whether a branch of a transaction writes a key twice, within itself or together with the writes that
    /// were counted before. It leaves all writes of the branch counted.
    /// </summary>
    private bool Meets(Branch branch)
    {
        // Activate the deletes of this level first, because nested puts must not collide with them either.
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

    /// <summary>
    /// Returns whether either branch of a nested transaction writes a key twice. The two may write the same key,
    /// because only one runs. It leaves the writes of both counted.
    /// </summary>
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
    /// The success or failure branch of a transaction, as ranges in the lists of all its puts and deletes. The branch's
    /// own writes come first, and then those of nested transactions.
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

    /// <summary>
    /// Counts how many of a transaction's deletes cover each key, given by its rank in key order. It is a Fenwick tree
    /// of the differences between neighbours.
    /// </summary>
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
