using System.Runtime.ExceptionServices;
using Loom.Store.Model;
using Loom.Store.Transactions;

namespace Loom.Store.Records;

/// <summary>
/// The attempts of one call of a <see cref="CommitLoop"/>. Another attempt follows only when the store has said that the
/// last one changed nothing (X3). An unknown outcome is an exception, and ends the call.
/// </summary>
internal sealed class CommitCall : IDisposable
{
    private readonly Delegate function;
    private readonly QueuedCall call;
    private readonly CommitRoute route;
    private readonly CommitTrace trace = new();

    // Whether this replica has applied all that was acknowledged before the call.
    private bool isFresh;

    private int lostLeases;
    private Backoff? indexWait;

    public CommitCall(CommitLoop loop, Delegate function, CancellationToken ct)
    {
        this.function = function;
        call = new QueuedCall(loop, ct);
        route = new CommitRoute(call);
        isFresh = loop.IsFresh;
    }

    private ILoomStore Store => call.Loop.Store;

    /// <summary>Runs the function, and commits what it has built. Returns the revision, or null if the function must run again.</summary>
    public async ValueTask<Revision?> AttemptAsync()
    {
        call.Token.ThrowIfCancellationRequested();
        await route.AwaitRunAsync().ConfigureAwait(false);
        StoreHistory history = Store.History;
        TransactionReads reads = new(Store, call.Token, route.Earlier);
        trace.BeginRun();
        if (await TryBuildAsync(reads).ConfigureAwait(false) is not { } commit)
        {
            return null;
        }

        trace.Built(commit);

        // Reads of one revision that is newer than the call need no check. So a reader wins against any writer.
        bool hasNoFence = call.Loop.Send is null || call.Loop.IsFresh;
        if (commit.IsEmpty && hasNoFence && !history.HasEnded && IsCertain(reads) && reads.Revision != 0)
        {
            return new Revision(reads.Revision);
        }

        if (!route.TryAdmit(commit))
        {
            return null;
        }

        Transaction transaction = commit.ToTransaction(history);
        Revision? revision = await CommitAsync(commit, transaction, reads.Revision).ConfigureAwait(false);
        if (revision is not null)
        {
            commit.Error?.Throw();
        }

        return revision;
    }

    public void Dispose()
    {
        route.Dispose();
        trace.Dispose();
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

    /// <summary>Whether the run has seen only committed writes, and all that were acknowledged before the call.</summary>
    private bool IsCertain(TransactionReads reads) => isFresh && !reads.FollowsOthers;

    /// <summary>Returns null if this run does not count, and the next one may begin.</summary>
    private async ValueTask<Commit?> TryBuildAsync(TransactionReads reads)
    {
        LoomTransaction builder = new(reads) { Fence = call.Loop.Fence };
        ExceptionDispatchInfo? error = null;
        try
        {
            await CallAsync(function, builder).ConfigureAwait(false);
        }
        catch (Exception exception)
            when (exception is not OperationCanceledException
                && reads is { HasRead: true, TriedToWrite: false }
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

        if (reads.TriedToWrite)
        {
            throw TransactionErrors.WritesDirectly();
        }

        // An exception counts only if what it rests on is true. In a group, the conditions of the run show that. Otherwise
        // the function runs again behind a barrier. After one, the store also knows the date of the cluster (T6).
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

    /// <summary>Returns null if the function should run again, and otherwise throws what the caller is to see.</summary>
    private async ValueTask<Revision?> CommitAsync(Commit commit, Transaction transaction, long revisionRead)
    {
        foreach (MapIndexes map in commit.Maps)
        {
            await map.RequireFitAsync(call.Token).ConfigureAwait(false);
        }

        int losses = call.Losses;
        try
        {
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
        catch (LoomException refusal)
            when (refusal.Code == LoomErrorCode.LeaseNotFound
                && commit.Leases is not null
                && ++lostLeases < SharedLeases.MaxTries
            )
        {
            commit.Leases.Forget(Store);
        }
        catch (LoomException refusal)
            when (refusal is { Code: LoomErrorCode.NewEpoch, Outcome: WriteOutcome.NotApplied } && !call.IsSpent)
        {
            // The function has read the old history, so it runs again (H3).
        }

        if (call.Losses > losses)
        {
            await NoteLossAsync(commit).ConfigureAwait(false);
        }

        return null;
    }

    private async ValueTask NoteLossAsync(Commit commit)
    {
        trace.Conflict();
        if (call.IsSpent && call.Losses > QueuedCall.FreeLosses)
        {
            throw TypedErrors.Conflict(call.Keys.Length > 0 ? call.Subject : commit.Subject, call.Losses);
        }

        // A read by a lease has waited only for its own keys, and the next run may read others (G7).
        if (commit.IsEmpty && !isFresh)
        {
            await RefreshAsync().ConfigureAwait(false);
        }

        // A write's response came when this replica had applied it, and so all that was acknowledged before.
        isFresh = true;
    }

    private async ValueTask RefreshAsync()
    {
        await Store.ReadBarrierAsync(call.Token).ConfigureAwait(false);
        isFresh = true;
    }

    /// <summary>Returns when the function should run again, and otherwise throws what the caller is to see.</summary>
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

        bool cannotBeMended = refusal.Code == LoomErrorCode.OutdatedMap && IndexRefusal.BypassesMaps(refused);
        if (!mayWait || (cannotBeMended && indexWait.Waits > 1))
        {
            ExceptionDispatchInfo.Throw(refusal);
        }
    }
}
