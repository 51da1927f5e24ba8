using System.Runtime.InteropServices;
using Loom.Store.Model;

namespace Loom.Store.Transactions;

/// <summary>
/// The store takes one write for each key of a transaction. A function that sees its own writes may write a key again,
/// so only the last one is sent. Nested lists keep their shape, because it decides how they count towards the limit of operations.
/// </summary>
internal static class LastWrites
{
    private static readonly NestedOperation Nothing = new(new Transaction([], [], []));

    /// <summary>The same operations, in which each write that a later one replaces does nothing.</summary>
    public static IReadOnlyList<Operation> Of(IReadOnlyList<Operation> branch)
    {
        if (branch.Count < 2 || AreApart(branch))
        {
            return branch;
        }

        List<Operation> writes = [.. Unconditional(branch)];

        // Only writes that may meet are compared. A transaction may have tens of thousands.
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

    /// <summary>Whether each write is of a key of its own, as in most transactions.</summary>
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

    private static PutOperation Merge(PutOperation old, PutOperation put) =>
        put with
        {
            Value = put.KeepValue ? old.Value : put.Value,
            KeepValue = put.KeepValue && old.KeepValue,
            Lease = put.KeepLease ? old.Lease : put.Lease,
            KeepLease = put.KeepLease && old.KeepLease,
        };

    /// <summary>Takes a key out of a delete, or out of the pieces that are left of one.</summary>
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

    /// <summary>The operations in their order. A nested transaction with conditions counts as one.</summary>
    private static IEnumerable<Operation> Unconditional(IReadOnlyList<Operation> branch) =>
        branch.SelectMany(operation =>
            operation is NestedOperation { Transaction: { Compares: [] } nested }
                ? Unconditional(nested.Success)
                : [operation]
        );

    private static Operation[] Replace(IReadOnlyList<Operation> branch, Queue<Operation> writes) =>
        [
            .. branch.Select(operation =>
                operation is NestedOperation { Transaction: { Compares: [] } nested }
                    ? new NestedOperation(nested with { Success = Replace(nested.Success, writes) })
                    : writes.Dequeue()
            ),
        ];
}
