using System.Diagnostics;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Holds what the <see cref="CommitQueue"/> and its groups know about one call of a <see cref="CommitLoop"/>: its keys,
/// its conflicts, its timeout, and its wait for a slot.
/// </summary>
internal sealed class QueuedCall(CommitLoop loop, CancellationToken token)
{
    /// <summary>The number of conflicts after which a call retries however short its timeout is.</summary>
    public const int FreeLosses = 2;

    private static readonly TimeSpan WaitForFreeAttempt = TimeSpan.FromSeconds(1);

    private TaskCompletionSource<GroupSlot>? called;

    public CommitLoop Loop => loop;

    public CancellationToken Token => token;

    /// <summary>The <see cref="Stopwatch"/> timestamp at which the call started.</summary>
    public long Began { get; } = Stopwatch.GetTimestamp();

    /// <summary>
    /// The call's position among all calls that have ever waited, or 0 before its first wait. The queue serves the
    /// lowest number first.
    /// </summary>
    public long Number { get; set; }

    /// <summary>The keys and ranges on which the call may conflict with other calls.</summary>
    public KeyRange[] Keys { get; set; } = [];

    /// <summary>How many conflicts the call has lost, because another writer had changed what it had read.</summary>
    public int Losses { get; set; }

    /// <summary>
    /// Whether the call must be the first of its group, because its function must read the store itself and cannot run
    /// behind uncommitted writes.
    /// </summary>
    public bool MustBeFirst { get; set; }

    /// <summary>The maximum number of calls in a group that has this call.</summary>
    public int MaxGroup { get; set; } = TransactionGroup.MaxTransactions;

    /// <summary>
    /// The user, the rights and the fence with which the call is sent. Only calls with equal senders share a group. It
    /// is null for a call that always commits alone.
    /// </summary>
    public (string? User, long Rights, FencedStore? Fence)? Sender { get; private set; }

    /// <summary>Whether the call still waits for a slot.</summary>
    public bool IsWaiting => called is { Task.IsCompleted: false } && !HasLeft;

    /// <summary>The call's first key, as text for an error message.</summary>
    public string Subject => Keys is [{ } first, ..] ? KeyText.Of(first.Start) : "";

    /// <summary>The time that is left of the call's timeout.</summary>
    public TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (loop.Timeout - Stopwatch.GetElapsedTime(Began)).Ticks));

    /// <summary>Whether the call's timeout is over.</summary>
    public bool IsSpent => Left == TimeSpan.Zero;

    private bool HasLeft { get; set; }

    /// <summary>Sets <see cref="Sender"/> to the user and the fence with which the call is sent.</summary>
    public void Identify()
    {
        // A job adds conditions and writes of its own, and retries by itself. An unknown user has no rights to share.
        bool hasOwnSend = loop.Send is not null && loop.Fence is null;
        if (hasOwnSend)
        {
            Sender = null;
        }
        else if (!loop.Store.IsView)
        {
            Sender = (null, 0, loop.Fence);
        }
        else if (loop.Store.FindUser() is var (name, rights))
        {
            Sender = (name, rights, loop.Fence);
        }
        else
        {
            Sender = null;
        }
    }

    /// <summary>Starts a new wait for a slot. The queue calls this under its lock.</summary>
    public void BeginWait() => called = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Ends the wait with a slot. The queue calls this under its lock, and only while <see cref="IsWaiting"/>.
    /// </summary>
    public void Give(GroupSlot slot) => called!.SetResult(slot);

    /// <summary>
    /// Ends the wait with an error. The queue calls this under its lock, and only while <see cref="IsWaiting"/>.
    /// </summary>
    public void Fail(LoomException error) => called!.SetException(error);

    /// <summary>Marks the call as ended. The queue calls this under its lock.</summary>
    /// <returns>The slot that the call was given last, which it may not have seen, or null.</returns>
    public GroupSlot? Leave()
    {
        HasLeft = true;
#pragma warning disable RS0030 // It has completed.
        return called is { Task.IsCompletedSuccessfully: true } ? called.Task.Result : null;
#pragma warning restore RS0030
    }

    /// <summary>Waits until a group gives this call a slot.</summary>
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
