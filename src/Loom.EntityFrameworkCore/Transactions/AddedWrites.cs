using Loom.Core.Records;
using Loom.Core.Transactions;
using Loom.EntityFrameworkCore.Storage;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>What the function of <c>SaveChangesAsync(t => ...)</c> has written through Loom's own API, such as a job.</summary>
/// <remarks>
/// The function runs once, at that call, although its transaction may commit much later. So it sees its variables as they
/// are then.
/// </remarks>
/// <param name="Built">Its writes, with the conditions on what it has read.</param>
/// <param name="Maps">The maps that it writes, whose shapes and indexes the commit checks.</param>
internal sealed record AddedWrites(Transaction Built, IReadOnlyCollection<MapIndexes> Maps)
{
    /// <summary>About the size of its writes.</summary>
    public long Bytes { get; } = SizeOf(Built);

    public static async Task<AddedWrites> RunAsync(
        LoomDatabase database,
        Action<LoomTransaction> function,
        CancellationToken ct
    )
    {
        TransactionReads reads = new(database.Store, ct);
        LoomTransaction transaction = new(reads);
        TransactionReads.Enter(reads);
        try
        {
            function(transaction);
            await reads.FinishAsync().ConfigureAwait(false);
        }
        finally
        {
            reads.End();
        }

        Commit commit = reads.Misuse is null ? new(transaction, error: null) : throw reads.Misuse;
        return commit.Leases is null
            ? new(commit.ToTransaction(), commit.Maps)
            : throw new NotSupportedException(
                "The function of SaveChanges cannot put a record with a time to live. Nothing was applied. Put it after SaveChanges, or enqueue a job that does."
            );
    }

    private static long SizeOf(Transaction transaction) =>
        transaction
            .Success.Concat(transaction.Failure)
            .Sum(write =>
                write switch
                {
                    PutOperation put => put.Key.Length + put.Value.Length,
                    NestedOperation nested => SizeOf(nested.Transaction),
                    _ => 16,
                }
            );
}
