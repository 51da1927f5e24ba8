namespace Loom.Store.Transactions;

/// <summary>
/// Protects a write of a map that has read nothing, in a transaction that cannot run again. A failed condition would
/// drop the write without an error. So its other branch makes the store refuse the whole transaction.
/// </summary>
internal static class MapGuard
{
    /// <summary>No store reaches this revision (FutureRevision). <see cref="ReadSet"/> uses another one.</summary>
    private const long Never = long.MaxValue - 1;

    /// <summary>The write, whose only condition is that a key is missing, or else the refusal.</summary>
    public static Transaction Around(Transaction write) =>
        write with
        {
            Failure =
            [
                new RangeOperation(
                    new RangeQuery(write.Compares[0].Range) { Revision = new Revision(Never), CountOnly = true }
                ),
            ],
        };

    /// <summary>The error for a transaction that a guard has refused. Null: the refusal has another reason.</summary>
    public static LoomException? Explain(Transaction refused, Func<ReadOnlyMemory<byte>, bool> exists) =>
        KeysOf(refused).Where(exists).Select(TransactionErrors.BlindWrite).FirstOrDefault();

    private static IEnumerable<ReadOnlyMemory<byte>> KeysOf(Transaction transaction) =>
        transaction
            .Success.Concat(transaction.Failure)
            .SelectMany(operation =>
                operation switch
                {
                    NestedOperation nested => KeysOf(nested.Transaction),
                    RangeOperation { Query: { Revision.Number: Never } guard } => [guard.Range.Start],
                    RangeOperation or PutOperation or DeleteOperation => [],
                    _ => throw new ArgumentOutOfRangeException(nameof(transaction)),
                }
            );
}
