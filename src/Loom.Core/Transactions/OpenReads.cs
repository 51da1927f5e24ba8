using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Loom.Core.Transactions;

/// <summary>
/// Counts the reads of one run of a transaction's function that are waiting, so that the commit can tell that an
/// <c>await</c> is missing (rule X2). Safe from any thread.
/// </summary>
/// <remarks>
/// A count alone would not do. The function could return on one thread, while on another the code behind a read has
/// not made its put yet. So the parts of a run take turns: the start of the function, the code behind each response,
/// and the check before the commit. Each begins when the previous one has reached its next <c>await</c>.
/// </remarks>
/// <param name="starter">The thread that has the first turn, or null if the function is past its first await.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore's wait handle is never used.")]
internal sealed class OpenReads(Thread? starter)
{
    /// <summary>After this time a read returns out of turn, because the code that has the turn may be waiting for it.</summary>
    private static readonly TimeSpan MaxTurnWait = TimeSpan.FromMilliseconds(250);

    /// <summary>The shorter wait for a turn whose thread is blocked, as it is in <c>Task.Result</c>.</summary>
    private static readonly TimeSpan BlockedTurnWait = TimeSpan.FromMilliseconds(10);

    /// <summary>How long the check before the commit waits for code that still runs behind a response.</summary>
    private static readonly TimeSpan MaxCheckWait = TimeSpan.FromSeconds(10);

    private readonly SemaphoreSlim turn = new(starter is null ? 1 : 0);
    private volatile Thread? holder = starter;
    private int count;

    // The number of parts that have given up waiting for their turn, and are running now.
    private int outOfTurn;

    public bool Any => Volatile.Read(ref count) > 0;

    private bool RunsOutOfTurn => Volatile.Read(ref outOfTurn) > 0;

    private bool IsHolderBlocked => holder?.ThreadState.HasFlag(ThreadState.WaitSleepJoin) == true;

    public void Begin() => Interlocked.Increment(ref count);

    /// <summary>Ends a read whose response has come. Await the result before the read returns.</summary>
    public Turn EndAsync() => new(this, Part.Read);

    /// <summary>Waits until no other part of the run executes. The turn lasts until the caller's next await.</summary>
    public Turn TakeTurnAsync() => new(this, Part.Write);

    /// <summary>
    /// Takes the turn for the check before the commit. It never goes beside other code: if that runs on and on, the
    /// function has not awaited it, and it counts as a read that is under way.
    /// </summary>
    public Turn BeginCheckAsync() => new(this, Part.Check);

    /// <summary>Lets the next part of the run execute.</summary>
    public void EndTurn()
    {
        holder = null;
        turn.Release();
    }

    private async Task ResumeInTurnAsync(Action continuation)
    {
        bool hasTurn = await turn.WaitAsync(BlockedTurnWait).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        if (!hasTurn && !IsHolderBlocked)
        {
            hasTurn = await turn.WaitAsync(MaxTurnWait).ConfigureAwait(false);
        }

        Run(continuation, hasTurn);
    }

    private async Task CheckInTurnAsync(Action check)
    {
        bool hasTurn = await turn.WaitAsync(MaxCheckWait).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        for (TimeSpan waited = default; hasTurn && RunsOutOfTurn && waited < MaxCheckWait; waited += BlockedTurnWait)
        {
            await Task.Delay(BlockedTurnWait).ConfigureAwait(false);
        }

        if (!hasTurn || RunsOutOfTurn)
        {
            Begin();
        }

        Run(check, hasTurn);
    }

    private void Run(Action continuation, bool hasTurn)
    {
        if (hasTurn)
        {
            holder = Thread.CurrentThread;
            continuation();
            EndTurn();
        }
        else
        {
            Interlocked.Increment(ref outOfTurn);
            continuation();
            Interlocked.Decrement(ref outOfTurn);
        }
    }

    /// <summary>What waits for a turn: the code behind a read or behind a write, or the check before the commit.</summary>
    public enum Part
    {
        Read,
        Write,
        Check,
    }

    /// <summary>The awaitable that runs the code behind it in a turn of its own.</summary>
    public readonly struct Turn(OpenReads reads, Part part) : INotifyCompletion
    {
        [SuppressMessage("Performance", "CA1822", Justification = "An awaiter needs an instance property.")]
        public bool IsCompleted => false;

        public Turn GetAwaiter() => this;

        // The task cannot fail, because an async method keeps its exceptions in its own task.
        public void OnCompleted(Action continuation) =>
            _ = part == Part.Check ? reads.CheckInTurnAsync(continuation) : reads.ResumeInTurnAsync(continuation);

        public void GetResult()
        {
            if (part == Part.Read)
            {
                Interlocked.Decrement(ref reads.count);
            }
        }
    }
}
