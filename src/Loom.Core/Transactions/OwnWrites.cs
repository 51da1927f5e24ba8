using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>
/// Lets a transaction's function read its own writes, by applying them to what it has read from the store (rule X2).
/// </summary>
internal static class OwnWrites
{
    /// <summary>
    /// The placeholder for the revision of a key that is written but not committed yet. No stored key ever has it.
    /// </summary>
    public const long Uncommitted = long.MaxValue;

    /// <summary>
    /// Returns the puts and deletes before <paramref name="at"/> that may change a range, in their order.
    /// </summary>
    /// <exception cref="InvalidOperationException">One of them depends on the conditions of a nested
    /// transaction.</exception>
    public static Operation[] Within(KeyRange range, ReadPosition at) => Within(range, at.Writes.Near(range, at.Count));

    /// <summary>Returns the puts and deletes among these writes that may change a range, in their order.</summary>
    public static Operation[] Within(KeyRange range, ReadOnlySpan<Operation> writes)
    {
        List<Operation>? found = null;
        foreach (Operation write in writes)
        {
            Find(range, write, isConditional: false, ref found);
        }

        return found is null ? [] : [.. found];
    }

    /// <summary>
    /// Returns the maximum number of stored keys that the writes can delete, or null if there is no bound because one
    /// of them deletes a range.
    /// </summary>
    public static int? MostDeleted(Operation[] writes) =>
        writes.Any(write => write is DeleteOperation { Range.IsSingle: false })
            ? null
            : writes.Count(write => write is DeleteOperation);

    /// <summary>Returns the keys and values that a range has after the writes, in key order.</summary>
    public static List<KeyValue> Apply(Operation[] writes, KeyRange range, IReadOnlyList<KeyValue> stored)
    {
        SortedDictionary<ReadOnlyMemory<byte>, KeyValue> pairs = new(ByteOrder.Instance);
        foreach (KeyValue pair in stored)
        {
            pairs.Add(pair.Key, pair);
        }

        foreach (Operation write in writes)
        {
            if (write is PutOperation put && range.Contains(put.Key.Span))
            {
                pairs[put.Key] = After(put, pairs.GetValueOrDefault(put.Key));
            }
            else if (write is DeleteOperation delete)
            {
                foreach (ReadOnlyMemory<byte> key in pairs.Keys.Where(key => delete.Range.Contains(key.Span)).ToList())
                {
                    pairs.Remove(key);
                }
            }
        }

        return [.. pairs.Values];
    }

    private static KeyValue After(PutOperation put, KeyValue? old) =>
        new(
            put.Key,
            put.KeepValue ? old?.Value ?? default : put.Value,
            old?.CreateRevision ?? new Revision(Uncommitted),
            new Revision(Uncommitted),
            (old?.Version ?? 0) + 1,
            put.KeepLease ? old?.Lease ?? LeaseId.None : put.Lease
        );

    /// <summary>
    /// Adds the writes of an operation that change the range to <paramref name="found"/>. That list is allocated at the
    /// first match, because most reads have none.
    /// </summary>
    private static void Find(KeyRange range, Operation operation, bool isConditional, ref List<Operation>? found)
    {
        if (operation is NestedOperation { Transaction: var nested })
        {
            bool hasConditions = nested.Compares.Count > 0;
            foreach (Operation inner in hasConditions ? nested.Success.Concat(nested.Failure) : nested.Success)
            {
                Find(range, inner, isConditional || hasConditions, ref found);
            }
        }
        else if (Changes(operation, range))
        {
            found ??= [];
            found.Add(isConditional ? throw TransactionErrors.ReadsConditionalWrite() : operation);
        }
    }

    private static bool Changes(Operation operation, KeyRange range) =>
        operation switch
        {
            PutOperation put => range.Contains(put.Key.Span),
            DeleteOperation { Range: var deleted } => !deleted.IsEmpty()
                && (range.Contains(deleted.Start.Span) || deleted.Contains(range.Start.Span)),
            RangeOperation or ConflictOperation or IndexOperation => false,
            _ => throw new ArgumentException($"unknown operation {operation.GetType().Name}", nameof(operation)),
        };
}
