using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Loom.Core.Transactions;

/// <summary>
/// Counts the reads of one run of a transaction's function that are waiting, so that the commit can tell that an
/// <c>await</c> is missing (rule X2). Safe from any thread.
/// </summary>
/// <remarks>
/// A count alone would not do. If the responses to two reads arrive together, the function could return on one thread
/// while the code behind the other read has not made its put yet. So reads that overlap return one at a time, each when
/// the code behind the previous one has reached its next <c>await</c>.
/// </remarks>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore's wait handle is never used.")]
internal sealed class OpenReads
{
    /// <summary>After this time a read returns out of turn, because the code that has the turn may be blocking on it.</summary>
    private static readonly TimeSpan MaxTurnWait = TimeSpan.FromMilliseconds(250);

    private int count;

    // It is null until two reads overlap.
    private SemaphoreSlim? turn;

    public bool Any => Volatile.Read(ref count) > 0;

    public void Begin()
    {
        if (Interlocked.Increment(ref count) > 1)
        {
            LazyInitializer.EnsureInitialized(ref turn, static () => new SemaphoreSlim(1));
        }
    }

    /// <summary>Ends a read whose response has come. Await the result before the read returns.</summary>
    public Ending EndAsync() => new(this);

    private async Task ResumeInTurnAsync(Action continuation)
    {
        bool hasTurn = await turn!.WaitAsync(MaxTurnWait).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        continuation();
        if (hasTurn)
        {
            turn.Release();
        }
    }

    /// <summary>The awaitable that runs the code behind a read in that read's turn.</summary>
    public readonly struct Ending(OpenReads reads) : INotifyCompletion
    {
        public bool IsCompleted => Volatile.Read(ref reads.turn) is null;

        public Ending GetAwaiter() => this;

        // The task cannot fail, because an async method keeps its exceptions in its own task.
        public void OnCompleted(Action continuation) => _ = reads.ResumeInTurnAsync(continuation);

        public void GetResult() => Interlocked.Decrement(ref reads.count);
    }
}
