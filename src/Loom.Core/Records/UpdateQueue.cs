using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;

namespace Loom.Store.Records;

/// <summary>
/// The updates of one key that wait in this process. They commit together: each function gets the value of the one
/// before it, and one transaction writes the last value (X4).
/// </summary>
/// <remarks>Only callers with the same rights and the same fence share a queue.</remarks>
[SuppressMessage("Design", "CA1001", Justification = "Its source of tokens has no timer, and so holds nothing.")]
internal sealed class UpdateQueue
{
    // Of one transaction.
    private const int MaxUpdates = 1000;

    private static readonly PerUser<OpenQueues> OfUsers = new(static () => new OpenQueues());

    private readonly OpenQueues open;
    private readonly (string Key, FencedStore? Fence) name;

    // Guarded by the gate of the open queues.
    private readonly List<WaitingUpdate> waiting = [];

    // Guarded by that gate too: the callers of the present run, and what stops its commit once its only caller has left.
    private WaitingUpdate[] taken = [];
    private CancellationTokenSource? stop;

    // So many of the next updates each get a transaction of their own.
    private int alone;

    // It was the last of a run that a unique index has refused. Those before it commit without it, and then it is the first.
    private WaitingUpdate? suspect;

    // Since the last commit ended, a run was given up because one of its callers had left.
    private bool wasLeft;

    private UpdateQueue(OpenQueues open, (string, FencedStore?) name)
    {
        this.open = open;
        this.name = name;
    }

    /// <param name="writer">Where it goes.</param>
    /// <param name="key">What it changes.</param>
    /// <param name="update">Reads the key, and returns its write and the caller's result. It may run several times.</param>
    /// <param name="ct">Stops the waiting, not a write that was sent.</param>
    public static async Task<T> RunAsync<T>(
        Writer writer,
        string key,
        Func<Reader, ValueTask<(Operation Write, T Next)>> update,
        CancellationToken ct
    )
    {
        ct.ThrowIfCancellationRequested();
        T next = default!;
        WaitingUpdate own = new(writer.Loop with { Key = key }, async reader =>
        {
            (Operation write, next) = await update(reader).ConfigureAwait(false);
            return write;
        });
        UpdateQueue queue = Join(writer, key, own, out bool isFirst);
        if (isFirst)
        {
            _ = queue.DrainAsync();
        }

        using (ct.UnsafeRegister((_, _) => queue.Leave(own, ct), null))
        {
            await own.Ended.ConfigureAwait(false);
        }

        return next;
    }

    private static UpdateQueue Join(Writer writer, string key, WaitingUpdate own, out bool isFirst)
    {
        writer.ThrowIfInTransaction();
        OpenQueues open = OfUsers.Of(writer.Store);
        (string, FencedStore?) name = (key, writer.Keys as FencedStore);
        lock (open.Gate)
        {
            isFirst = !open.Queues.TryGetValue(name, out UpdateQueue? queue);
            queue ??= open.Queues[name] = new(open, name);
            if (queue.waiting.Count >= KeyedLock.MaxCallers)
            {
                throw TypedErrors.QueueFull(key, KeyedLock.MaxCallers);
            }

            queue.waiting.Add(own);
            return queue;
        }
    }

    private void Leave(WaitingUpdate own, CancellationToken ct)
    {
        // A commit of several goes on. To stop it would leave the others in doubt.
        CancellationTokenSource? stopped = null;
        lock (open.Gate)
        {
            waiting.Remove(own);
            if (taken is [{ } only] && only == own)
            {
                (stopped, stop) = (stop, null);
            }
        }

        own.End(TypedErrors.Cancelled(name.Key, ct));
        stopped?.Cancel();
    }

    /// <summary>It throws nothing: each error goes to a caller.</summary>
    private async Task DrainAsync()
    {
        while (TakeOrClose(out CancellationToken stopped) is [{ } first, ..] some)
        {
            await first.InContextAsync(() => CommitAsync(some, stopped)).ConfigureAwait(false);
        }
    }

    /// <summary>The callers of the next commit. If there is none, the queue is closed.</summary>
    private WaitingUpdate[] TakeOrClose(out CancellationToken stopped)
    {
        lock (open.Gate)
        {
            stop = new();
            stopped = stop.Token;
            if (Take().Length == 0)
            {
                open.Queues.Remove(name);
            }

            return taken;
        }
    }

    /// <summary>The updates that wait now. A commit that was stopped gets none.</summary>
    private WaitingUpdate[] Take()
    {
        lock (open.Gate)
        {
            waiting.RemoveAll(static one => one.HasEnded);
            return taken = stop is null
                ? []
                : [.. waiting.TakeWhile((one, i) => i == 0 || one != suspect).Take(alone > 0 ? 1 : MaxUpdates)];
        }
    }

    private async ValueTask CommitAsync(WaitingUpdate[] some, CancellationToken stopped)
    {
        WaitingUpdate first = some[0];
        List<WaitingUpdate> run = [];
        try
        {
            await (first.Loop with { Timeout = first.Left })
                .RunAsync((LoomTransaction t) => BuildAsync(t, run), stopped)
                .ConfigureAwait(false);

            // The conditions have held. So each error rests on a value that the key really had.
            run.ForEach(static one => one.End(one.Error));
            wasLeft = false;
        }
        catch (NothingToSendException)
        {
            // The loop has made sure that the value was new enough, but only for callers that came before it began (X3).
            if (run.TrueForAll(static one => one.Error is not null))
            {
                run.Intersect(some).ToList().ForEach(static one => one.End(one.Error));
            }
        }
        catch (Exception error)
        {
            Fail(run.Count > 0 ? run : [first], first, error);
            wasLeft = false;
        }

        alone = Math.Max(0, alone - 1);
    }

    /// <summary>One run. It also takes the updates that have come since the run before.</summary>
    private async ValueTask BuildAsync(LoomTransaction t, List<WaitingUpdate> run)
    {
        run.Clear();
        WaitingUpdate[] some = Take();
        foreach (WaitingUpdate one in some.Where(static one => !one.HasEnded))
        {
            run.Add(one);
            await one.InContextAsync(() => one.AddToAsync(t)).ConfigureAwait(false);
            if (t.Reads.Outage is { } outage)
            {
                // Each further caller would wait as long for the same read. So it fails the run, and all callers with it.
                run.Clear();
                run.AddRange(some);
                run.ForEach(static other => other.Error = null);
                ExceptionDispatchInfo.Throw(outage);
            }

            // The store checks only the value that it gets. So one that may be taken must be the last.
            if (t.TakesUniqueValue || t.Reads.MustRepeat)
            {
                break;
            }
        }

        // Once for each commit. After a stall the oldest caller is always about to leave, so no run would ever be sent.
        bool givesUp = !wasLeft && run.Exists(static one => one.HasEnded);
        wasLeft |= givesUp;
        if (givesUp || run.TrueForAll(static one => one.Error is not null || one.HasEnded))
        {
            throw new NothingToSendException();
        }
    }

    private void Fail(List<WaitingUpdate> run, WaitingUpdate first, Exception error)
    {
        LoomErrorCode refusal = error is LoomException { Outcome: WriteOutcome.NotApplied } loom ? loom.Code : 0;
        List<WaitingUpdate> writers = run.FindAll(static one => one.Error is null);
        if (writers.Count == 0)
        {
            run.ForEach(one => one.End(error));
        }
        else if (refusal is LoomErrorCode.UniqueViolation or LoomErrorCode.IndexNotBuilt && run.Count > 1)
        {
            suspect = run[^1];
            return;
        }
        else if (refusal is LoomErrorCode.RequestTooLarge or LoomErrorCode.TooManyOperations && run.Count > 1)
        {
            // It may be the fault of one of them.
            alone = run.Count + 1;
            return;
        }
        else
        {
            // After a timeout, the later callers still have time. A function that has thrown runs again in any case: its
            // value may never have been written.
            bool isTimeout =
                refusal == LoomErrorCode.Conflict && (first.IsSpent || writers.Exists(static one => one.IsSpent));
            writers.FindAll(one => !isTimeout || one.IsSpent).ForEach(one => one.End(error));
        }

        // The next commit may fail as well. Nothing was applied for a caller that still waits.
        lock (open.Gate)
        {
            waiting
                .FindAll(static one => !one.HasEnded && one.IsSpent)
                .ForEach(one => one.End(TypedErrors.NoTurn(name.Key)));
        }
    }

    /// <summary>All functions of a run have thrown, or one of its callers has left.</summary>
    private sealed class NothingToSendException : Exception;

    private sealed class OpenQueues
    {
        public Lock Gate { get; } = new();

        public Dictionary<(string Key, FencedStore? Fence), UpdateQueue> Queues { get; } = [];
    }
}
