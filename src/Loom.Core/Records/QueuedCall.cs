using System.Diagnostics;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>One call of a <see cref="CommitLoop"/>, as the <see cref="CommitQueue"/> and its groups know it.</summary>
internal sealed class QueuedCall(CommitLoop loop, CancellationToken token)
{
    /// <summary>A call gets at least so many further attempts, however short its timeout is.</summary>
    public const int FreeLosses = 2;

    private static readonly TimeSpan WaitForFreeAttempt = TimeSpan.FromSeconds(1);

    private TaskCompletionSource<GroupSlot>? called;

    public CommitLoop Loop => loop;

    public CancellationToken Token => token;

    /// <summary>When the call began. The queue serves the oldest first.</summary>
    public long Began { get; } = Stopwatch.GetTimestamp();

    /// <summary>The position among all calls that have waited. It is 0 before the first wait.</summary>
    public long Number { get; set; }

    /// <summary>The keys and ranges on which it meets other calls.</summary>
    public KeyRange[] Keys { get; set; } = [];

    /// <summary>How often another writer has changed what it had read.</summary>
    public int Losses { get; set; }

    /// <summary>Whether its function must read the store as it is, and so cannot follow other calls in a group.</summary>
    public bool MustBeFirst { get; set; }

    /// <summary>The size of the largest group that it may be in.</summary>
    public int MaxGroup { get; set; } = TransactionGroup.MaxTransactions;

    /// <summary>Calls share a group only if this is equal. It is null for a call that always goes alone.</summary>
    public (string? User, long Rights, FencedStore? Fence)? Sender { get; private set; }

    /// <summary>Whether it still waits for a slot.</summary>
    public bool IsWaiting => called is { Task.IsCompleted: false } && !HasLeft;

    /// <summary>A key for a message.</summary>
    public string Subject => Keys is [{ } first, ..] ? KeyText.Of(first.Start) : "";

    /// <summary>What is left of its timeout.</summary>
    public TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (loop.Timeout - Stopwatch.GetElapsedTime(Began)).Ticks));

    public bool IsSpent => Left == TimeSpan.Zero;

    private bool HasLeft { get; set; }

    /// <summary>Finds out under whose rights and fence the call is sent.</summary>
    public void Identify()
    {
        // A job adds conditions and writes of its own, and retries by itself. An unknown user has no rights to share.
        bool hasOwnSend = loop.Send is not null && loop.Fence is null;
        Sender =
            hasOwnSend ? null
            : !loop.Store.IsView ? (null, 0, loop.Fence)
            : loop.Store.FindUser() is var (name, rights) ? (name, rights, loop.Fence)
            : null;
    }

    /// <summary>The queue calls this under its lock when it takes the call.</summary>
    public void BeginWait() => called = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The queue calls this under its lock, and only while <see cref="IsWaiting"/>.</summary>
    public void Give(GroupSlot slot) => called!.SetResult(slot);

    /// <inheritdoc cref="Give"/>
    public void Fail(LoomException error) => called!.SetException(error);

    /// <summary>The queue calls this under its lock. Returns the slot that the call was given last, which it may not have seen.</summary>
    public GroupSlot? Leave()
    {
        HasLeft = true;
#pragma warning disable RS0030 // It has completed.
        return called is { Task.IsCompletedSuccessfully: true } ? called.Task.Result : null;
#pragma warning restore RS0030
    }

    /// <exception cref="LoomException">Conflict or Overloaded, if the timeout is over.</exception>
    public async ValueTask<GroupSlot> AwaitSlotAsync()
    {
        bool isFree = Losses is > 0 and <= FreeLosses && Left < WaitForFreeAttempt;
        try
        {
            return await called!.Task.WaitAsync(isFree ? WaitForFreeAttempt : Left, token).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            throw Losses > 0 ? TypedErrors.Conflict(Subject, Losses) : TypedErrors.NoTurn(Subject);
        }
    }
}
