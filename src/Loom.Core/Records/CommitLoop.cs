using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// The one loop that reads, decides and writes. It runs a function and sends what that has built, until no other writer
/// comes between the two (X3).
/// </summary>
/// <param name="Store">What the function reads.</param>
/// <param name="Send">
/// Sends each transaction in place of the store, so that it can add conditions as a fence does. If it is null, the
/// transaction goes to the store as it is.
/// </param>
internal readonly record struct CommitLoop(
    ILoomStore Store,
    Func<Transaction, CancellationToken, ValueTask<TransactionResult>>? Send
)
{
    /// <summary>How long the call may wait for its turn and try again.</summary>
    public TimeSpan Timeout { get; init; } = Attempts.DefaultTimeout;

    /// <summary>The fence that <see cref="Send"/> adds, if it is that of a lock.</summary>
    public FencedStore? Fence { get; init; }

    /// <summary>The key that the function changes, if the caller knows it. The call then queues before its first run.</summary>
    public string? Key { get; init; }

    /// <summary>The caller has passed a read barrier that is new enough. A run that writes nothing then needs no check.</summary>
    public bool IsFresh { get; init; }

    /// <summary>
    /// For a <see cref="Send"/> that retries, as a job's does: says after which errors the grant of a lease for a time to
    /// live is retried too, and after which pause. By default such an error ends the call.
    /// </summary>
    public Func<LoomException, TimeSpan?>? PauseBeforeRegrant { get; init; }

    /// <param name="function">Builds the transaction: an Action, or a Func that returns a Task or a ValueTask.</param>
    /// <param name="ct">Stops the waiting, not a write that was sent.</param>
    public async ValueTask<TransactionResult> RunAsync(Delegate function, CancellationToken ct)
    {
        ArgumentNullException.ThrowIfNull(function);
        using Attempts attempts = new(Store, Timeout, ct) { IsFresh = IsFresh };
        bool hasTurns = Key is not null;
        int lostLeases = 0;
        Backoff? indexWait = null;
        using CommitTrace trace = new();
        if (Key is not null)
        {
            await attempts.QueueAsync(Key).ConfigureAwait(false);
        }

        while (true)
        {
            StoreHistory history = Store.History;
            TransactionReads reads = new(Store, ct);
            long began = Stopwatch.GetTimestamp();
            trace.BeginRun();
            if (await TryBuildAsync(reads, function, attempts, ct).ConfigureAwait(false) is not { } commit)
            {
                continue;
            }

            trace.Built(commit);

            // Reads of one revision that is newer than the call need no check. So a reader wins against any writer.
            if (
                commit.IsEmpty
                && !history.HasEnded
                && attempts.IsFresh
                && (Send is null || IsFresh)
                && reads.Revision != 0
            )
            {
                return new TransactionResult { Revision = new Revision(reads.Revision), Succeeded = true };
            }

            // Only a run tells which keys to queue for. After a wait, what it has read is stale.
            if (!hasTurns)
            {
                hasTurns = true;
                if (await QueueAsync(commit, attempts).ConfigureAwait(false))
                {
                    continue;
                }
            }

            Transaction transaction = commit.ToTransaction() with
            {
                History = history,
                Losses = attempts.Losses,
                RunMilliseconds = (int)Math.Min(Stopwatch.GetElapsedTime(began).TotalMilliseconds, int.MaxValue),
            };
            foreach (MapIndexes map in commit.Maps)
            {
                await map.RequireFitAsync(ct).ConfigureAwait(false);
            }

            try
            {
                if (commit.Leases is not null)
                {
                    transaction = await commit
                        .Leases.AttachAsync(Store, transaction, lostLeases, PauseBeforeRegrant, ct)
                        .ConfigureAwait(false);
                }

                TransactionResult result = Send is null
                    ? await Store.TransactAsync(transaction, null, ct).ConfigureAwait(false)
                    : await Send(transaction, ct).ConfigureAwait(false);
                if (result.Succeeded)
                {
                    return result;
                }
            }
            catch (LoomException refusal) when (IndexRefusal.Is(refusal) && commit.Maps.Count > 0)
            {
                indexWait ??= new Backoff(attempts.Left);
                await ResolveAsync(commit, transaction, refusal, indexWait, ct).ConfigureAwait(false);
                continue;
            }
            catch (LoomException refusal)
                when (refusal.Code == LoomErrorCode.LeaseNotFound
                    && commit.Leases is not null
                    && ++lostLeases < SharedLeases.MaxTries
                )
            {
                commit.Leases.Forget(Store);
                continue;
            }
            catch (LoomException refusal)
                when (refusal is { Code: LoomErrorCode.NewEpoch, Outcome: WriteOutcome.NotApplied } && !attempts.IsSpent
                )
            {
                // The function has read the old history, so it runs again (H3).
                continue;
            }

            // A read by a lease has waited only for its own keys, and the next run may read others (G7).
            if (transaction.IsReadOnly && !attempts.IsFresh)
            {
                await attempts.RefreshAsync().ConfigureAwait(false);
            }

            // A write's response came when this replica had applied it, and so all that was acknowledged before.
            attempts.IsFresh = true;
            trace.Conflict();
            await attempts.LoseAsync(Key ?? commit.Subject).ConfigureAwait(false);
        }
    }

    /// <summary>Returns when the function should run again, and otherwise throws what the caller is to see.</summary>
    private async ValueTask ResolveAsync(
        Commit commit,
        Transaction refused,
        LoomException refusal,
        Backoff backoff,
        CancellationToken ct
    )
    {
        bool mayWait = await backoff.WaitAsync(ct).ConfigureAwait(false);
        foreach (MapIndexes map in commit.Maps)
        {
            await new IndexRefusal(Store, map, refused).ResolveAsync(refusal.Code, mayWait, ct).ConfigureAwait(false);
        }

        if (
            !mayWait
            || (refusal.Code == LoomErrorCode.OutdatedMap && IndexRefusal.BypassesMaps(refused) && backoff.Waits > 1)
        )
        {
            ExceptionDispatchInfo.Throw(refusal);
        }
    }

    /// <summary>Null: this run does not count, and the next one may begin.</summary>
    private async ValueTask<Commit?> TryBuildAsync(
        TransactionReads reads,
        Delegate function,
        Attempts attempts,
        CancellationToken ct
    )
    {
        ct.ThrowIfCancellationRequested();
        LoomTransaction builder = new(reads) { Fence = Fence };
        try
        {
            await CallAsync(function, builder).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException
                && reads is { HasRead: true, TriedToWrite: false }
                && (reads.MustRepeat || !attempts.IsFresh)
            )
        {
            // No condition checks a decision against writing. If its reason still holds, the next run throws again.
            if (!reads.MustRepeat)
            {
                await attempts.RefreshAsync().ConfigureAwait(false);
                return null;
            }
        }

        if (reads.TriedToWrite)
        {
            throw TransactionErrors.WritesDirectly();
        }

        // After a barrier the store knows the date of the cluster (T6).
        if (builder.LacksDate && !attempts.IsFresh)
        {
            await attempts.RefreshAsync().ConfigureAwait(false);
            return null;
        }

        // The function may have caught this error, and gone on with reads that are not protected.
        if (reads.Set.Count > ReadSet.MaxConditions)
        {
            throw TransactionErrors.TooManyReads();
        }

        if (!reads.MustRepeat)
        {
            return new Commit(builder);
        }

        if (attempts.IsSpent)
        {
            throw TypedErrors.AlwaysCompacted();
        }

        return null;
    }

    /// <summary>A method of its own: the run stays current for the function's awaits, and ends for the caller here.</summary>
    private static async ValueTask CallAsync(Delegate function, LoomTransaction builder)
    {
        TransactionReads.Enter(builder.Reads);
        try
        {
            switch (function)
            {
                case Action<LoomTransaction> action:
                    action(builder);
                    break;
                case Func<LoomTransaction, Task> asTask:
                    await asTask(builder).ConfigureAwait(false);
                    break;
                default:
                    await ((Func<LoomTransaction, ValueTask>)function)(builder).ConfigureAwait(false);
                    break;
            }

            await builder.Reads.FinishAsync().ConfigureAwait(false);
        }
        finally
        {
            builder.Reads.End();
        }
    }

    /// <summary>Takes the turns of the keys that the commit reads and writes, and returns whether it had to wait for one.</summary>
    private static async ValueTask<bool> QueueAsync(Commit commit, Attempts attempts)
    {
        bool waited = false;
        foreach (string key in commit.Turns())
        {
            waited |= await attempts.QueueAsync(key).ConfigureAwait(false);
        }

        return waited;
    }
}
