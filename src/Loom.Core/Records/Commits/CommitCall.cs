using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>
/// Runs the attempts of one call of a <see cref="CommitLoop"/>. Each attempt runs the function, sends what it has
/// built, and decides whether to return, to throw or to retry.
/// </summary>
/// <remarks>
/// <para>The function reads without a read barrier, so it may see stale data. That is harmless if it writes, because
/// the conditions of the commit then fail. But a function may also throw, or decide not to write, because of stale
/// data. And a retry must never apply a commit twice. So this class keeps three invariants (rule X3):</para>
/// <list type="bullet">
/// <item>The function runs again only if it is certain that nothing of the last attempt was applied. An unknown outcome
/// is thrown, and ends the call.</item>
/// <item>An exception of a function that has read reaches the caller only if those reads were current. Otherwise the
/// function runs again.</item>
/// <item>A run that writes nothing skips the commit only if it has read a revision with all writes that were
/// acknowledged before the call.</item>
/// </list>
/// </remarks>
internal sealed class CommitCall : IDisposable
{
    private readonly Delegate function;
    private readonly QueuedCall call;
    private readonly CommitRoute route;
    private readonly CommitTrace trace = new();

    // The Stopwatch timestamp at which the function last began to run.
    private long runBeganAt;

    // Whether this replica is known to have applied all writes that were acknowledged before the call.
    private bool isFresh;

    // Whether the next run is the one that a test store discards.
    private bool isRehearsal;

    // How many attempts have failed because the lease for a time to live was gone.
    private int lostLeases;
    private Backoff? indexWait;
    private Dictionary<object, TrackedValue>? lentObjects;

    public CommitCall(CommitLoop loop, Delegate function, CancellationToken ct)
    {
        this.function = function;
        call = new QueuedCall(loop, ct);
        route = new CommitRoute(call);
        isFresh = loop.IsFresh;
        isRehearsal = loop.Store.Time is ITransactionFaults { RunsTransactionsTwice: true };
    }

    private ILoomStore Store => call.Loop.Store;

    /// <summary>
    /// Makes one attempt of the transaction: it runs the caller's function once, and commits the writes that the
    /// function has made.
    /// </summary>
    /// <returns>The revision of the commit, or null if the function must run again.</returns>
    public async ValueTask<Revision?> AttemptAsync()
    {
        call.Token.ThrowIfCancellationRequested();
        await route.AwaitRunAsync().ConfigureAwait(false);
        TransactionReads reads = new(Store, call.Token, route.Earlier)
        {
            LentEarlier = lentObjects,
            IsRehearsal = isRehearsal,
            FollowsLoss = call.Losses > 0,
        };
        isRehearsal = false;
        runBeganAt = Stopwatch.GetTimestamp();
        trace.BeginRun();
        if (await TryBuildAsync(reads).ConfigureAwait(false) is not { } commit || reads.IsRehearsal)
        {
            return null;
        }

        trace.Built(commit);

        // A run that has only read, at one revision that is no older than the call, needs no check. So a function that
        // writes nothing never loses against a writer.
        bool hasNoFence = call.Loop.Send is null || call.Loop.IsFresh;
        if (commit.IsEmpty && hasNoFence && IsCertain(reads) && reads.Revision != 0)
        {
            return new Revision(reads.Revision);
        }

        if (!route.TryAdmit(commit))
        {
            return null;
        }

        Transaction transaction = commit.ToTransaction();
        Revision? revision = await CommitAsync(commit, transaction, reads.Revision).ConfigureAwait(false);
        if (revision is not null)
        {
            commit.Error?.Throw();
            reads.NoteCommitted();
            RecordOrigins.NoteCommit(reads, revision.Value, hasWritten: !commit.IsEmpty);
        }

        return revision;
    }

    public void Dispose()
    {
        route.Dispose();
        trace.Dispose();
    }

    /// <summary>
    /// Calls a transaction's function, so that its reads of the store go through <paramref name="builder"/>. This is a
    /// separate async method, so that this redirection lasts across the function's awaits, and ends when this method
    /// returns.
    /// </summary>
    private static async ValueTask CallAsync(Delegate function, LoomTransaction builder)
    {
        TransactionReads.Enter(builder.Reads);

        // Under the caller's context, a helper that was not awaited would go on only after the commit. A retry has no
        // such context either. Since this method is async, the caller gets its context back.
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            await StartAsync(function, builder).ConfigureAwait(false);
            await builder.Reads.FinishAsync().ConfigureAwait(false);
        }
        finally
        {
            builder.Reads.End();
        }
    }

    /// <summary>Runs a transaction's function up to its first await, and returns the task for the rest.</summary>
    private static ValueTask StartAsync(Delegate function, LoomTransaction builder)
    {
        switch (function)
        {
            case Action<LoomTransaction> action:
                action(builder);
                return ValueTask.CompletedTask;
            case Func<LoomTransaction, Task> asTask:
                return new ValueTask(asTask(builder));
            default:
                return ((Func<LoomTransaction, ValueTask>)function)(builder);
        }
    }

    /// <summary>
    /// Returns whether the transaction has read only committed writes, including all that were acknowledged before it
    /// started.
    /// </summary>
    private bool IsCertain(TransactionReads reads) => isFresh && !reads.FollowsOthers;

    /// <summary>
    /// Runs the transaction's function once, and returns its reads and writes, ready to be committed.
    /// </summary>
    /// <returns>The commit, or null if this run is discarded and the next one may start.</returns>
    private async ValueTask<Commit?> TryBuildAsync(TransactionReads reads)
    {
        LoomTransaction builder = new(reads)
        {
            Fence = call.Loop.Fence,
            Tag = call.Loop.NewTag?.Invoke(),
            AllowsRollback = call.Loop.AllowsRollback,
        };
        ExceptionDispatchInfo? error = null;
        try
        {
            await CallAsync(function, builder).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException
                && reads is { HasRead: true, Misuse: null }
                && (reads.MustRepeat || !IsCertain(reads))
            )
        {
            error = ExceptionDispatchInfo.Capture(exception);
        }

        if (error is not null && reads.Outage is { } outage && route.Earlier is not null)
        {
            route.NoteOutage(outage);
            error.Throw();
        }

        lentObjects = reads.Lent ?? lentObjects;
        if (reads.Misuse is { } misuse)
        {
            ExceptionDispatchInfo.Throw(misuse);
        }

        // An exception counts only if the reads that led to it were current. In a group, the conditions of the run
        // check that. Otherwise the function runs again after a read barrier. After a barrier, the store also knows the
        // date of the cluster (rule T6).
        bool doubtsError = error is not null && !reads.MustRepeat && (route.Earlier is null || reads.WasTooOld);
        if (doubtsError || (builder.LacksDate && !isFresh))
        {
            await RefreshAsync().ConfigureAwait(false);
            return null;
        }

        // The function may have caught this error, and gone on with reads that are not protected.
        if (reads.Set.Count > ReadSet.MaxConditions)
        {
            throw TransactionErrors.TooManyReads();
        }

        if (!reads.MustRepeat)
        {
            return new Commit(builder, error);
        }

        if (reads.FollowsOthers)
        {
            route.Postpone();
            return null;
        }

        return call.IsSpent ? throw TypedErrors.AlwaysCompacted() : null;
    }

    /// <summary>
    /// Sends a commit, and handles the refusals that a retry can overcome. Any other error is thrown to the caller.
    /// </summary>
    /// <returns>The revision of the commit, or null if nothing was applied and the function should run again.</returns>
    private async ValueTask<Revision?> CommitAsync(Commit commit, Transaction transaction, long revisionRead)
    {
        int losses = call.Losses;
        try
        {
            if (!await CheckShapesAsync(commit, transaction).ConfigureAwait(false))
            {
                return null;
            }

            if (commit.Leases is { } leases)
            {
                transaction = await leases
                    .AttachAsync(Store, transaction, lostLeases, call.Loop.PauseBeforeRegrant, call.Token)
                    .ConfigureAwait(false);
            }

            if (await route.SendAsync(transaction, revisionRead).ConfigureAwait(false) is { } revision)
            {
                return revision;
            }
        }
        catch (LoomException refusal) when (IndexRefusal.Is(refusal) && commit.Maps.Count > 0)
        {
            await ResolveAsync(commit, transaction, refusal).ConfigureAwait(false);
        }
        catch (LoomException refusal) when (Refusals.AsksForLess(refusal.Code))
        {
            IndexRefusal.ThrowIfValuesAreTooLarge(transaction, commit.Maps);
            throw;
        }
        catch (LoomException refusal)
            when (refusal.Code == LoomErrorCode.LeaseNotFound
                && commit.Leases is not null
                && ++lostLeases < SharedLeases.MaxTries
            )
        {
            commit.Leases.Forget(Store);
        }

        if (call.Losses > losses)
        {
            await NoteLossAsync(commit).ConfigureAwait(false);
        }

        return null;
    }

    /// <summary>Checks the classes of the maps that a commit writes. Only a put adds its class to the map's shape (rule X8).</summary>
    /// <returns>False if the function must run again, because it may have read records with defaults that the shape has replaced.</returns>
    private async ValueTask<bool> CheckShapesAsync(Commit commit, Transaction transaction)
    {
        foreach (MapIndexes map in commit.Maps)
        {
            if (!map.Shape.Allows(Store, ShapeUse.Write))
            {
                await CheckShapeAsync(map, transaction).ConfigureAwait(false);
            }

            if (map.Shape.DefaultsChangedAt > runBeganAt)
            {
                return false;
            }
        }

        return true;
    }

    private Task CheckShapeAsync(MapIndexes map, Transaction transaction) =>
        transaction.Puts().Exists(put => map.Keys.Records.Contains(put.Key.Span))
            ? map.Shape.CheckWriteAsync(Store, call.Loop.PauseBeforeRegrant, call.Token)
            : map.Shape.CheckDeleteAsync(Store, call.Token);

    /// <summary>
    /// Handles a commit that another writer has made fail. It throws if the transaction has used up its timeout and its
    /// minimum of retries, and otherwise prepares the next attempt.
    /// </summary>
    private async ValueTask NoteLossAsync(Commit commit)
    {
        trace.Conflict();
        if (call.IsSpent && call.Losses > QueuedCall.FreeLosses)
        {
            throw TypedErrors.Conflict(call.Keys.Length > 0 ? call.Subject : commit.Subject, call.Losses);
        }

        // A commit without writes is checked as a read. Under a read lease, that read has waited only for its own keys,
        // and the next run may read other keys (rule G7).
        if (commit.IsEmpty && !isFresh)
        {
            await RefreshAsync().ConfigureAwait(false);
        }

        // The response to a write arrives only when this replica has applied it, and with it all that was acknowledged
        // before.
        isFresh = true;
    }

    private async ValueTask RefreshAsync()
    {
        await Store.ReadBarrierAsync(call.Token).ConfigureAwait(false);
        isFresh = true;
    }

    /// <summary>
    /// Handles a commit that the store has refused because of an index. It returns if the function should run again,
    /// and otherwise throws the error that the caller is to see.
    /// </summary>
    private async ValueTask ResolveAsync(Commit commit, Transaction refused, LoomException refusal)
    {
        // This may wait for a build. Other calls on the same keys need not wait with it.
        route.Release();
        indexWait ??= new Backoff(call.Left);
        bool mayWait = await indexWait.WaitAsync(call.Token).ConfigureAwait(false);
        foreach (MapIndexes map in commit.Maps)
        {
            IndexRefusal cause = new(Store, map, refused);
            await cause.ResolveAsync(refusal.Code, mayWait, call.Token).ConfigureAwait(false);
        }

        bool cannotBeFixed =
            refusal.Code != LoomErrorCode.IndexNotBuilt && IndexRefusal.BypassesMaps(refused, commit.Maps);
        if (!mayWait || (cannotBeFixed && indexWait.Waits > 1))
        {
            ExceptionDispatchInfo.Throw(refusal);
        }
    }
}
