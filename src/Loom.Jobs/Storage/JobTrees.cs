using Loom.Core.Model;

namespace Loom.Jobs;

/// <summary>Lets a job be deleted or restarted although its descendants have more data than one write may delete.</summary>
/// <remarks>
/// A job's own journal is bounded, but 10,000 children with 20 steps each exceed the budget of a write (rule S12). Their
/// data is then deleted first, in steps that have the conditions of the refused write. If the process dies in between,
/// the job keeps its own journal, but the children whose data is gone can no longer be undone.
/// </remarks>
internal static class JobTrees
{
    private const int StepKeys = 1000;

    /// <summary>The number of keys of descendants that are left to the write itself.</summary>
    private const int AtomicKeys = 10_000;

    /// <summary>Sends a transaction. If it deletes too large a tree, it shrinks that tree and sends it again.</summary>
    public static async ValueTask<TransactionResult> TransactAsync(
        ILoomStore store,
        Transaction transaction,
        ReadConsistency? consistency,
        CancellationToken token
    )
    {
        try
        {
            return await store.TransactAsync(transaction, consistency, token).ConfigureAwait(false);
        }
        catch (LoomException refusal)
            when (refusal is { Code: LoomErrorCode.RequestTooExpensive, Outcome: WriteOutcome.NotApplied })
        {
            foreach ((KeyRange tree, Compare[] conditions) in TreesIn(transaction, []))
            {
                await ShrinkAsync(store, tree, new(conditions, [], []), token).ConfigureAwait(false);
            }
        }

        return await store.TransactAsync(transaction, consistency, token).ConfigureAwait(false);
    }

    /// <summary>Returns each range of descendants that a transaction deletes, and the conditions for that.</summary>
    private static IEnumerable<(KeyRange Tree, Compare[] Conditions)> TreesIn(Transaction transaction, Compare[] outer)
    {
        Compare[] conditions = [.. outer, .. transaction.Compares];
        return transaction.Success.SelectMany(operation =>
            operation switch
            {
                NestedOperation nested => TreesIn(nested.Transaction, conditions),
                DeleteOperation delete when JobKeys.DescendantsIn(delete.Range) is { } tree => [(tree, conditions)],
                PutOperation or DeleteOperation or RangeOperation or ConflictOperation or IndexOperation => [],
                _ => throw new ArgumentOutOfRangeException(nameof(transaction)),
            }
        );
    }

    private static async Task ShrinkAsync(ILoomStore store, KeyRange tree, Transaction guard, CancellationToken token)
    {
        RangeQuery first = new(tree) { KeysOnly = true, Limit = StepKeys };
        while (
            await store.RangeAsync(first, ReadConsistency.Local, token).ConfigureAwait(false)
                is { TotalCount: > AtomicKeys } page
        )
        {
            KeyRange part = tree with { End = page.KeyValues[^1].Key };
            TransactionResult step = await store
                .TransactAsync(guard with { Success = [new DeleteOperation(part)] }, null, token)
                .ConfigureAwait(false);
            if (!step.Succeeded)
            {
                return;
            }
        }
    }
}
