using System.Runtime.InteropServices;
using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>Reduces the writes of a transaction's function to one write for each key.</summary>
/// <remarks>
/// The store refuses a transaction that writes a key twice, but a function that sees its own writes may do just that.
/// So only the last write of each key is sent. Nested lists keep their shape, because the shape decides how they count
/// towards the limit of operations.
/// </remarks>
internal static class LastWrites
{
    private static readonly NestedOperation Nothing = new(new Transaction([], [], []));

    /// <summary>
    /// Returns the same operations, with an empty operation in place of each write that a later one replaces.
    /// </summary>
    public static IReadOnlyList<Operation> Of(IReadOnlyList<Operation> branch)
    {
        if (branch.Count < 2 || AreApart(branch))
        {
            return branch;
        }

        List<Operation> writes = [.. Unconditional(branch)];

        // A transaction may have tens of thousands of writes, so only those that can overlap are compared.
        Dictionary<KeyRange, List<int>> ofKeys = [];
        List<int> ofRanges = [];
        for (int later = 0; later < writes.Count; later++)
        {
            List<int> peers = WriteList.KeyOf(writes[later]) is { } key
                ? CollectionsMarshal.GetValueRefOrAddDefault(ofKeys, key, out _) ??= []
                : ofRanges;
            if (peers == ofRanges && writes[later] is not DeleteOperation)
            {
                continue;
            }

            foreach (int earlier in peers == ofRanges ? Enumerable.Range(0, later) : ofRanges.Concat(peers))
            {
                (writes[earlier], writes[later]) = Resolve(writes[earlier], writes[later]);
            }

            peers.RemoveAll(earlier => ReferenceEquals(writes[earlier], Nothing));
            peers.Add(later);
        }

        return Replace(branch, new Queue<Operation>(writes));
    }

    /// <summary>
    /// Returns whether each operation writes a single key that no other one writes, as in most transactions.
    /// </summary>
    private static bool AreApart(IReadOnlyList<Operation> branch)
    {
        HashSet<KeyRange> keys = new(branch.Count);
        foreach (Operation write in branch.Each())
        {
            if (WriteList.KeyOf(write) is not { } key || !keys.Add(key))
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Returns two writes that have the same effect as these two in order, and do not overlap.</summary>
    private static (Operation Earlier, Operation Later) Resolve(Operation earlier, Operation later) =>
        (earlier, later) switch
        {
            (PutOperation old, PutOperation put) when old.Key.Span.SequenceEqual(put.Key.Span) => (
                Nothing,
                Merge(old, put)
            ),
            (PutOperation old, DeleteOperation delete) when delete.Range.Contains(old.Key.Span) => (Nothing, later),
            (_, PutOperation { KeepValue: false, KeepLease: false } put) => (Spare(earlier, put.Key), later),
            _ => (earlier, later),
        };

    /// <summary>
    /// Combines two puts of one key. Where the later put keeps the value or the lease, it keeps that of the earlier
    /// put.
    /// </summary>
    private static PutOperation Merge(PutOperation old, PutOperation put) =>
        put with
        {
            Value = put.KeepValue ? old.Value : put.Value,
            KeepValue = put.KeepValue && old.KeepValue,
            Lease = put.KeepLease ? old.Lease : put.Lease,
            KeepLease = put.KeepLease && old.KeepLease,
        };

    /// <summary>
    /// Removes one key from an earlier delete, or from the pieces into which that delete was split before.
    /// </summary>
    private static Operation Spare(Operation earlier, ReadOnlyMemory<byte> key) =>
        earlier switch
        {
            DeleteOperation delete when delete.Range.Contains(key.Span) => Pieces(Around(delete, key)),
            NestedOperation { Transaction: { Compares: [], Success: [_, ..] pieces } } => Pieces(
                pieces.SelectMany(piece => Around((DeleteOperation)piece, key))
            ),
            _ => earlier,
        };

    private static NestedOperation Pieces(IEnumerable<DeleteOperation> pieces) => new(new([], [.. pieces], []));

    /// <summary>
    /// Returns the deletes that cover the same range without this key: the parts before and after it.
    /// </summary>
    private static IEnumerable<DeleteOperation> Around(DeleteOperation delete, ReadOnlyMemory<byte> key)
    {
        KeyRange range = delete.Range;
        if (!range.Contains(key.Span))
        {
            yield return delete;
        }
        else if (!range.IsSingle)
        {
            if (!key.Span.SequenceEqual(range.Start.Span))
            {
                yield return new(range with { End = key });
            }

            yield return new(range with { Start = (byte[])[.. key.Span, 0] });
        }
    }

    /// <summary>
    /// Flattens nested transactions without conditions into their operations, in order. A nested transaction with
    /// conditions stays one operation.
    /// </summary>
    private static IEnumerable<Operation> Unconditional(IReadOnlyList<Operation> branch) =>
        branch.SelectMany(operation =>
            operation is NestedOperation { Transaction: { Compares: [] } nested }
                ? Unconditional(nested.Success)
                : [operation]
        );

    /// <summary>
    /// Undoes <see cref="Unconditional"/>: rebuilds the nesting of <paramref name="branch"/> with the operations from
    /// <paramref name="writes"/>.
    /// </summary>
    private static Operation[] Replace(IReadOnlyList<Operation> branch, Queue<Operation> writes) =>
        [
            .. branch.Select(operation =>
                operation is NestedOperation { Transaction: { Compares: [] } nested }
                    ? new NestedOperation(nested with { Success = Replace(nested.Success, writes) })
                    : writes.Dequeue()
            ),
        ];
}
