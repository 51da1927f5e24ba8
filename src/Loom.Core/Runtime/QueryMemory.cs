using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Loom.Core.Runtime;

/// <summary>The memory that all queries of a process share, so that no number of them can end a member (rule X9).</summary>
/// <remarks>
/// <para>A query waits only while it holds nothing: it drops its work, waits for all that it needs, and starts again. So
/// queries cannot wait for each other in a circle.</para>
/// <para>The application decides when an open list goes on. So the rows of such a list are <see cref="IReclaimable"/>, and it
/// finds them again when it needs them.</para>
/// <para>Large shares are given in their order. But while older shares alone leave no room for the first waiter, later ones may
/// pass it. Otherwise a reader that the application keeps open would stop all large queries.</para>
/// </remarks>
/// <param name="maxBytes">The size of the budget.</param>
internal sealed class QueryMemory(long maxBytes)
{
    public const int MaxWaiters = 1024;

    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(50);

    private readonly Lock gate = new();
    private readonly LinkedList<Waiter> waiters = [];

    // The keys are weak, so that a list which the application has abandoned is collected.
    private readonly ConditionalWeakTable<IReclaimable, object?> holders = [];
    private long used;
    private long progressedAt;
    private bool isWatching;

    /// <summary>A quarter of the memory that this process may use.</summary>
    public static QueryMemory OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);

    public static QueryMemory Current => InTests.Value ?? OfProcess;

    public long MaxBytes => maxBytes;

    /// <summary>The memory that all large shares may hold together, which leaves an eighth to the small ones.</summary>
    public long MaxBytesInTurn => maxBytes - (maxBytes / 8);

    /// <summary>The memory that the rows of one query may take.</summary>
    public long MaxBytesOfOne => Math.Min(1L << 30, MaxBytesInTurn / 2);

    /// <summary>The memory that a query may hold without a share, so that the usual ones never take the lock.</summary>
    public long FreeBytes { get; } = Math.Min(32 << 10, maxBytes / 256);

    /// <summary>How long queries wait while none of those before them gets its turn or gives all its memory back.</summary>
    public TimeSpan MaxStall { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long the application must leave an open list alone, before other queries take its memory.</summary>
    public TimeSpan IdleTime { get; init; } = TimeSpan.FromMilliseconds(200);

    public long UsedBytes => Volatile.Read(ref used);

    public int WaiterCount => waiters.Count;

    /// <summary>For tests: replaces the budget. A small one makes a small query take the ways of a large one.</summary>
    internal static AsyncLocal<QueryMemory?> InTests { get; } = new();

    /// <summary>Up to this size a share goes ahead of larger ones.</summary>
    private long SmallBytes => Math.Min(1 << 20, maxBytes / 16);

    /// <summary>Lets other queries take memory from a holder, until <see cref="Withdraw"/>.</summary>
    public void Offer(IReclaimable holder) => holders.Add(holder, null);

    public void Withdraw(IReclaimable holder) => holders.Remove(holder);

    /// <summary>Changes the size of a share if there is room now.</summary>
    public bool TryResize(Account account, long to, MemoryClaim claim)
    {
        if (TryResizeNow(account, to, claim))
        {
            return true;
        }

        if (claim == MemoryClaim.Spare || MustQueue(to, claim))
        {
            return false;
        }

        Reclaim(LimitFor(to, claim) - (to - account.Bytes));
        return TryResizeNow(account, to, claim);
    }

    /// <summary>Waits until an empty account has got this much memory.</summary>
    /// <exception cref="LoomException">Overloaded: too many queries wait, or the others keep their memory.</exception>
    public async Task TakeAsync(Account account, long bytes, CancellationToken ct)
    {
        Waiter waiter = new(account, bytes, Stopwatch.GetTimestamp());
        lock (gate)
        {
            if (waiters.Count == MaxWaiters)
            {
                throw UsedUp($"{MaxWaiters:N0} more are waiting for it");
            }

            waiters.AddLast(waiter);
            Grant();
            if (!isWatching && waiters.Count > 0)
            {
                isWatching = true;
                _ = Task.Run(WatchAsync, CancellationToken.None);
            }
        }

        using (ct.Register(() => End(waiter, new OperationCanceledException(ct))))
        {
            await waiter.Task.ConfigureAwait(false);
        }
    }

    public LoomException UsedUp(string reason) =>
        new(
            LoomErrorCode.Overloaded,
            $"The queries of this process hold the {maxBytes >> 20} MiB that they share, and {reason}. Nothing was applied. Try again after a moment. To need less, narrow the large queries with Where or Take, or add an index for their sort."
        );

    private long LimitFor(long bytes, MemoryClaim claim) =>
        claim == MemoryClaim.Spare ? maxBytes - (maxBytes / 32)
        : claim == MemoryClaim.InTurn && bytes > SmallBytes ? MaxBytesInTurn
        : maxBytes;

    private bool MustQueue(long bytes, MemoryClaim claim) =>
        claim == MemoryClaim.InTurn && bytes > SmallBytes && waiters.First?.Value is { } first && !MayPass(first);

    /// <summary>Returns whether the first waiter would lack its memory even if all that have passed it gave theirs back.</summary>
    private bool MayPass(Waiter first) =>
        used - first.PassedBytes + first.Bytes > LimitFor(first.Bytes, MemoryClaim.InTurn);

    /// <summary>Sets the size of a share. Call it under the lock.</summary>
    private void Book(Account account, long to)
    {
        Waiter? first = waiters.First?.Value;
        account.Passed = account.Bytes == 0 ? first : account.Passed;

        // On a busy machine, many older shares must end before the first waiter fits. Each ends only once, so its wait is bounded.
        if (to == 0 && account.Passed != first)
        {
            progressedAt = Stopwatch.GetTimestamp();
        }

        account.Passed?.PassedBytes += to - account.Bytes;
        used += to - account.Bytes;
        account.Bytes = to;
    }

    private bool TryResizeNow(Account account, long to, MemoryClaim claim)
    {
        lock (gate)
        {
            long from = account.Bytes;
            if (to > from && (MustQueue(to, claim) || used + to - from > LimitFor(to, claim)))
            {
                return false;
            }

            Book(account, to);
            if (to < from)
            {
                Grant();
            }

            return true;
        }
    }

    /// <summary>Serves each waiter that fits, and need not queue behind the first. Call it under the lock.</summary>
    private void Grant()
    {
        for (LinkedListNode<Waiter>? node = waiters.First, next; node is not null; node = next)
        {
            next = node.Next;
            long bytes = node.Value.Bytes;
            bool isFirst = node == waiters.First;
            if (
                used + bytes > LimitFor(bytes, MemoryClaim.InTurn)
                || (!isFirst && MustQueue(bytes, MemoryClaim.InTurn))
            )
            {
                continue;
            }

            Book(node.Value.Account, node.Value.Account.Bytes + bytes);
            progressedAt = isFirst ? Stopwatch.GetTimestamp() : progressedAt;
            waiters.Remove(node);
            node.Value.SetResult();
        }
    }

    private void End(Waiter waiter, Exception error)
    {
        lock (gate)
        {
            if (waiters.Remove(waiter))
            {
                waiter.SetException(error);
                Grant();
            }
        }
    }

    /// <summary>Runs while queries wait. It frees memory for the first of them, and ends a wait that makes no progress.</summary>
    private async Task WatchAsync()
    {
        while (NextWaiter() is (Waiter first, bool hasStalled))
        {
            if (hasStalled)
            {
                End(first, UsedUp($"none has given enough back in {MaxStall.TotalSeconds:0} s"));
                continue;
            }

            Reclaim(LimitFor(first.Bytes, MemoryClaim.InTurn) - first.Bytes, until: first.Task);
            await first.Task.WaitAsync(CheckInterval).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private (Waiter, bool HasStalled)? NextWaiter()
    {
        lock (gate)
        {
            isWatching = waiters.Count > 0;
            return waiters.First?.Value is { } first
                ? (first, Stopwatch.GetElapsedTime(Math.Max(first.StartedAt, progressedAt)) > MaxStall)
                : null;
        }
    }

    /// <summary>Takes memory from the largest holders, until no more than a goal is used or a waiter is served.</summary>
    private void Reclaim(long goal, Task? until = null)
    {
        PriorityQueue<IReclaimable, long> largest = new(
            holders.Select(static one => (one.Key, -one.Key.ReclaimableBytes))
        );
        while (UsedBytes > goal && until?.IsCompleted != true && largest.TryDequeue(out IReclaimable? holder, out _))
        {
            if (holder.ReclaimableBytes > 0 && holder.TryHalve())
            {
                largest.Enqueue(holder, -holder.ReclaimableBytes);
            }
        }
    }

    /// <summary>The size of one share. Its memory returns even if the application abandons the reader that holds it.</summary>
    internal sealed class Account(QueryMemory memory)
    {
        ~Account() => memory.TryResize(this, 0, MemoryClaim.Spare);

        /// <summary>Only the budget sets it, under its lock.</summary>
        public long Bytes { get; set; }

        /// <summary>The waiter that was first when this share began, or null.</summary>
        public Waiter? Passed { get; set; }
    }

    internal sealed class Waiter(Account account, long bytes, long startedAt)
        : TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Account Account => account;

        public long Bytes => bytes;

        public long StartedAt => startedAt;

        /// <summary>The memory of the shares that have begun while this waiter was the first.</summary>
        public long PassedBytes { get; set; }
    }
}

/// <summary>How much a query needs more of the <see cref="QueryMemory"/>.</summary>
internal enum MemoryClaim
{
    /// <summary>It can wait and start again, so it lets those go first that already wait.</summary>
    InTurn,

    /// <summary>It fails without that memory.</summary>
    Urgent,

    /// <summary>The memory only saves time.</summary>
    Spare,
}

/// <summary>Holds a part of the <see cref="QueryMemory"/> that another query may take. Any thread may call it.</summary>
internal interface IReclaimable
{
    /// <summary>The memory that it would give up now.</summary>
    long ReclaimableBytes { get; }

    /// <summary>Gives up about half of its memory. It returns false instead of waiting for a lock.</summary>
    bool TryHalve();
}
