using System.Globalization;
using System.Text;

namespace Loom.Core.Transactions;

/// <summary>
/// Creates the errors for what a transaction's function must not do. Each message says what to do instead.
/// </summary>
internal static class TransactionErrors
{
    public static LoomException TooManyReads() =>
        new(
            LoomErrorCode.TooManyOperations,
            string.Create(
                CultureInfo.InvariantCulture,
                $"The transaction has read more than {ReadSet.MaxConditions:N0} separate keys and ranges. Nothing was applied. Read them as one range or query, which may have any number of keys. An Insert also reads its key: to fill a map, call LoadAsync. To change many records, call UpdateInStepsAsync."
            )
        );

    /// <summary>
    /// Creates the error that aborts a transaction's function when one of its reads must wait until earlier
    /// transactions of this process have committed. Only a function that catches all exceptions sees it. The caller
    /// never does, because the function runs again.
    /// </summary>
    public static LoomException NeedsEarlierCommit() =>
        new(
            LoomErrorCode.Conflict,
            "This read must wait for another transaction of this process. Nothing was applied. Let the exception pass: the function runs again by itself."
        );

    public static InvalidOperationException ConditionAfterOtherwise() =>
        new(
            "When was called after Otherwise, but conditions choose between both branches. Nothing was applied. Call When first, or add a NestedOperation to the branch."
        );

    public static InvalidOperationException Ended() =>
        new(
            "The function of this transaction has returned. This call is not part of the transaction, and was not applied. Await all work inside the function. Start a task that should outlive it inside `using (ExecutionContext.SuppressFlow())`."
        );

    public static InvalidOperationException RolledBack() =>
        new(
            "The function of a transaction used the transaction after t.Rollback(). Nothing was applied. Compute the result first, and return immediately after the rollback. If a helper method rolls back, its caller must return too."
        );

    public static InvalidOperationException CannotRollBack() =>
        new(
            "Only the function of CommitAsync can call Rollback. This transaction belongs to a call with a write of its own, such as UpdateAsync, SaveChangesAsync, or the step or completion of a job. Nothing was applied. Throw an exception to fail that call. To let it succeed without your writes, return before the first one."
        );

    public static ArgumentException ReturnsTask() =>
        new(
            "The function of a transaction returns a task, or several, which the commit would not wait for. Nothing was applied. Make the function async, and await each task inside it."
        );

    public static ArgumentException ReturnsLazySequence() =>
        new(
            "The function of a transaction returns a lazy sequence, whose code would run only after the commit. Nothing was applied. Call ToList() on it inside the function."
        );

    public static InvalidOperationException Unprotected(string what) =>
        new(
            $"The function of a transaction made {what}, which the commit cannot protect. Nothing was applied. Read through the transaction, or read before it begins."
        );

    public static InvalidOperationException LacksFence() =>
        new(
            "The transaction writes a map that has a fence (WithFence), but does not stand under that fence. So it could commit after the lock is lost. Nothing was applied. Call CommitAsync on the fence, as in hold.Fenced.CommitAsync(...)."
        );

    public static InvalidOperationException WritesDirectly() =>
        new(
            "The function of a transaction wrote to the store directly, but it may run several times. Nothing was applied. Write through the transaction: t.Put, t.UpdateAsync, t.Delete, t.Enqueue or t.Query(query).ExecuteDeleteAsync(). Code that has no t, such as an event bus or a repository, gets it from LoomTransaction.Current. Take a lock or a lease before the transaction."
        );

    public static InvalidOperationException ReadsConditionalWrite() =>
        new(
            "The function of a transaction read a key after a write that may be skipped, such as the enqueue of a job whose id may be taken. Nothing was applied. Read the key first."
        );

    public static InvalidOperationException ChangedAndNotPut(KeyRange key, string member, bool wasPut) =>
        new(
            $"The function of a transaction changed {member} of {Show(key)} {(wasPut ? "after its last put" : "and did not put it")}, so the change would be lost. Nothing was applied. Call t.Put after the last change. To discard a change or to store it under another key, make it on a copy. Or call t.Rollback() to discard all writes. If the member is only a cache, mark it with [JsonIgnore]."
        );

    public static InvalidOperationException ChangedAfterReplacement(KeyRange key, string member) =>
        new(
            $"The function of a transaction changed {member} in the old object of {Show(key)}, after a put or an update had given that key another object. The change would be lost. Nothing was applied. Make the change with t.UpdateAsync."
        );

    public static InvalidOperationException SecondPut(KeyRange key) =>
        new(
            $"The function of a transaction put a second value as {Show(key)}, which could undo the first, as in a transfer from an account to itself. Nothing was applied. Make each change of this key with t.UpdateAsync, and compute the new value from the one that it passes to you. Or put the key only once."
        );

    public static InvalidOperationException OfOtherStore(string what, string name) =>
        new(
            $"The {what} '{name}' belongs to another store than the transaction, and a transaction reads and writes only one store. Nothing was applied. Create the {what} with the store on which you call CommitAsync, or use it outside of the transaction."
        );

    public static InvalidOperationException ChangedByEarlierRun(KeyRange key) =>
        new(
            $"The function of a transaction ran again, and put an object as {Show(key)} that its earlier run had read back and changed. That change would count twice. Nothing was applied. Create the object inside the function."
        );

    public static InvalidOperationException ReadNotAwaited() =>
        new(
            "The function of a transaction returned while one of its reads was still under way, so the writes behind that read would be missing. Nothing was applied. Add the missing await. Use foreach in place of List.ForEach with an async lambda."
        );

    public static InvalidOperationException InTransactionScope() =>
        new(
            "Loom cannot take part in a TransactionScope, so this write would stay after a rollback. Nothing was applied. Write after the scope is disposed of. If the write should stay in any case, put it inside new TransactionScope(TransactionScopeOption.Suppress, TransactionScopeAsyncFlowOption.Enabled)."
        );

    private static string Show(KeyRange key) =>
        $"'{Encoding.UTF8.GetString(key.Start.Span[..Math.Min(key.Start.Length, 200)])}'";
}
