using System.Runtime.CompilerServices;
using Loom.Core.Records;

namespace Loom;

// Transactions. A function may be synchronous or return either kind of task, with or without a result. The priorities
// make the compiler prefer the overloads that await, so that a task is never taken for the function's result.
public static partial class LoomStoreExtensions
{
    /// <summary>
    /// Runs a function as one transaction: all its writes are applied together, and only if nothing that it has read
    /// has changed meanwhile. Otherwise the function runs again (optimistic concurrency). So transactions are strictly
    /// serializable.
    /// </summary>
    /// <remarks>
    /// <para>The function may run several times, so it must have no effects outside the transaction. At most one run is
    /// applied. Each <c>return</c> commits the writes so far, also an early one with an error code. To apply nothing
    /// instead, call <see cref="LoomTransaction.Rollback"/> before the <c>return</c>, or throw.</para>
    /// <para>A read of the same store inside the function, such as <c>map.GetAsync</c>, is part of the transaction. A
    /// write that bypasses the transaction, such as <c>map.PutAsync</c>, throws
    /// <see cref="InvalidOperationException"/>.</para>
    /// <para>Calls of this process that change the same key run one after the other, and share a round trip to the
    /// cluster. Each keeps its own revision, result and error. A slow function holds up the calls behind it.</para>
    /// </remarks>
    /// <param name="store">The store, or the <see cref="FencedStore"/> of a lock.</param>
    /// <param name="body">Reads and writes through the transaction that it gets.</param>
    /// <param name="cancellationToken">Stops the waiting, not a commit that was sent.</param>
    /// <returns>The revision of the store after the commit.</returns>
    /// <exception cref="OutcomeUnknownException">No response came. The transaction is applied once or not at
    /// all.</exception>
    /// <exception cref="LoomException">
    /// Conflict, if other processes came first for 30 s. Overloaded, if the call has waited 30 s behind other callers
    /// of its keys. TooManyOperations, if the function has read more than 10,000 separate keys. Nothing was applied in
    /// these cases.
    /// </exception>
    /// <example>
    /// <code>
    /// await store.CommitAsync(async t =>
    /// {
    ///     int ann = await t.GetAsync&lt;int&gt;("balance/ann");
    ///     int bob = await t.GetAsync&lt;int&gt;("balance/bob");
    ///     t.Put("balance/ann", ann - 10);
    ///     t.Put("balance/bob", bob + 10);
    /// });
    /// </code>
    /// </example>
    [OverloadResolutionPriority(2)]
    public static Task<Revision> CommitAsync(
        this ILoomKeys store,
        Func<LoomTransaction, Task> body,
        CancellationToken cancellationToken = default
    ) => RunAsync(Writer.Of(store), body, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomKeys, Func{LoomTransaction, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(1)]
    public static Task<Revision> CommitAsync(
        this ILoomKeys store,
        Func<LoomTransaction, ValueTask> body,
        CancellationToken cancellationToken = default
    ) => RunAsync(Writer.Of(store), body, cancellationToken);

    /// <inheritdoc cref="CommitAsync(ILoomKeys, Func{LoomTransaction, Task}, CancellationToken)"/>
    public static Task<Revision> CommitAsync(
        this ILoomKeys store,
        Action<LoomTransaction> body,
        CancellationToken cancellationToken = default
    ) => RunAsync(Writer.Of(store), body, cancellationToken);

    /// <summary>
    /// Runs a function as one transaction, and returns its result. The writes are applied together, and only if nothing
    /// that the function has read has changed meanwhile. Otherwise the function runs again.
    /// </summary>
    /// <returns>What the function has returned in the run that was committed or rolled back.</returns>
    /// <example>
    /// <code>
    /// bool isSold = await store.CommitAsync(async t =>
    /// {
    ///     int left = await t.GetAsync&lt;int&gt;("tickets");
    ///     if (left > 0)
    ///     {
    ///         t.Put("tickets", left - 1);
    ///     }
    ///
    ///     return left > 0;
    /// });
    /// </code>
    /// </example>
    /// <inheritdoc cref="CommitAsync(ILoomKeys, Func{LoomTransaction, Task}, CancellationToken)"/>
    [OverloadResolutionPriority(4)]
    public static Task<T> CommitAsync<T>(
        this ILoomKeys store,
        Func<LoomTransaction, Task<T>> body,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(body);
        return RunForResultAsync<T>(Writer.Of(store), t => new(body(t)), cancellationToken);
    }

    /// <inheritdoc cref="CommitAsync{T}(ILoomKeys, Func{LoomTransaction, Task{T}}, CancellationToken)"/>
    [OverloadResolutionPriority(3)]
    public static Task<T> CommitAsync<T>(
        this ILoomKeys store,
        Func<LoomTransaction, ValueTask<T>> body,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(body);
        return RunForResultAsync(Writer.Of(store), body, cancellationToken);
    }

    /// <inheritdoc cref="CommitAsync{T}(ILoomKeys, Func{LoomTransaction, Task{T}}, CancellationToken)"/>
    public static Task<T> CommitAsync<T>(
        this ILoomKeys store,
        Func<LoomTransaction, T> body,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(body);
        return RunForResultAsync<T>(Writer.Of(store), t => new(body(t)), cancellationToken);
    }

    /// <summary>
    /// Builds and sends one transaction in etcd's form: conditions, and the operations for when they hold and for when
    /// they do not. It is not retried, so check <see cref="TransactionResult.Succeeded"/>. To read values and then
    /// decide what to write, use <c>CommitAsync</c>.
    /// </summary>
    /// <example>
    /// <code>
    /// // using Loom.LowLevel;
    /// TransactionResult result = await store.TransactAsync(transaction =>
    ///     transaction.When(Conditions.Missing("owner")).Put("owner", "east").Otherwise().AddRead("owner")
    /// );
    /// </code>
    /// </example>
    public static Task<TransactionResult> TransactAsync(
        this ILoomKeys store,
        Func<TransactionBuilder, TransactionBuilder> build,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(build);
        return store.TransactAsync(build(new TransactionBuilder()).Build(), cancellationToken);
    }

    /// <inheritdoc cref="ILoomKeys.TransactAsync"/>
    public static Task<TransactionResult> TransactAsync(
        this ILoomKeys store,
        Transaction transaction,
        CancellationToken cancellationToken
    ) => Checked(store).TransactAsync(transaction, null, cancellationToken);

    private static async Task<Revision> RunAsync(Writer writer, Delegate body, CancellationToken ct) =>
        await (writer.Loop with { AllowsRollback = true }).RunAsync(body, ct).ConfigureAwait(false);

    private static async Task<T> RunForResultAsync<T>(
        Writer writer,
        Func<LoomTransaction, ValueTask<T>> body,
        CancellationToken ct
    )
    {
        T result = default!;
        await (writer.Loop with { AllowsRollback = true }).RunAsync(RunOnceAsync, ct).ConfigureAwait(false);
        return result;

        async ValueTask RunOnceAsync(LoomTransaction t) =>
            result = Unawaited.RequireFinished(await body(t).ConfigureAwait(false));
    }
}
