using System.Diagnostics;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>
/// Holds what the <see cref="CommitQueue"/> knows about one transaction across its retries: its keys, its conflicts,
/// its timeout, and its wait to join a group that commits together.
/// </summary>
internal sealed class QueuedCall(CommitLoop loop, CancellationToken token)
{
    /// <summary>
    /// The number of conflicts after which a transaction is still retried, however short its timeout is.
    /// </summary>
    public const int FreeLosses = 2;

    private static readonly TimeSpan WaitForFreeAttempt = TimeSpan.FromSeconds(1);

    private TaskCompletionSource<GroupSlot>? called;

    public CommitLoop Loop => loop;

    public CancellationToken Token => token;

    /// <summary>
    /// The <see cref="Stopwatch"/> timestamp at which the caller started the transaction. Its timeout counts from then.
    /// </summary>
    public long Began { get; } = Stopwatch.GetTimestamp();

    /// <summary>
    /// The order in which this transaction first entered the <see cref="CommitQueue"/>, or 0 if it has never waited
    /// there. The queue serves the lowest number first.
    /// </summary>
    public long Number { get; set; }

    /// <summary>The keys and ranges on which this transaction may conflict with other transactions.</summary>
    public KeyRange[] Keys { get; set; } = [];

    /// <summary>
    /// How many commits of this transaction have failed because another writer had changed what it had read.
    /// </summary>
    public int Losses { get; set; }

    /// <summary>
    /// Whether this transaction must be the first of its commit group, because its function must read the store itself
    /// and cannot run behind uncommitted writes.
    /// </summary>
    public bool MustBeFirst { get; set; }

    /// <summary>The maximum number of transactions in a commit group that contains this one.</summary>
    public int MaxGroup { get; set; } = TransactionGroup.MaxTransactions;

    /// <summary>
    /// The user, the revision of that user's rights, and the lock's fence with which this transaction is sent.
    /// Transactions commit together only if these are equal. It is null for one that always commits alone.
    /// </summary>
    public (string? User, long Rights, FencedStore? Fence)? Sender { get; private set; }

    /// <summary>Whether this transaction still waits for a commit group to admit it.</summary>
    public bool IsWaiting => called is { Task.IsCompleted: false } && !HasLeft;

    /// <summary>The first key on which this transaction may conflict, as text for an error message.</summary>
    public string Subject => Keys is [{ } first, ..] ? KeyText.Of(first.Start) : "";

    /// <summary>
    /// How much longer this transaction may wait for other writers and retry, before its timeout is over.
    /// </summary>
    public TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (loop.Timeout - Stopwatch.GetElapsedTime(Began)).Ticks));

    /// <summary>Whether the time in which this transaction may wait for other writers and retry is over.</summary>
    public bool IsSpent => Left == TimeSpan.Zero;

    private bool HasLeft { get; set; }

    /// <summary>
    /// Sets <see cref="Sender"/> to the user and the fence with which this transaction is sent, which decide with which
    /// others it may commit together.
    /// </summary>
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

    /// <summary>
    /// Starts a new wait of this transaction for a commit group to admit it. The <see cref="CommitQueue"/> calls this
    /// under its lock.
    /// </summary>
    public void BeginWait() => called = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>
    /// Admits this waiting transaction to a commit group at the place <paramref name="slot"/>, so that its function
    /// runs. The <see cref="CommitQueue"/> calls this under its lock, and only while <see cref="IsWaiting"/>.
    /// </summary>
    public void Give(GroupSlot slot) => called!.SetResult(slot);

    /// <summary>
    /// Fails this transaction while it waits for a commit group. The <see cref="CommitQueue"/> calls this under its
    /// lock, and only while <see cref="IsWaiting"/>.
    /// </summary>
    public void Fail(LoomException error) => called!.SetException(error);

    /// <summary>
    /// Notes that the caller of this transaction no longer waits for a commit group. The <see cref="CommitQueue"/>
    /// calls this under its lock.
    /// </summary>
    /// <returns>The slot that the call was given last, which it may not have seen, or null.</returns>
    public GroupSlot? Leave()
    {
        HasLeft = true;
#pragma warning disable RS0030 // It has completed.
        return called is { Task.IsCompletedSuccessfully: true } ? called.Task.Result : null;
#pragma warning restore RS0030
    }

    /// <summary>Waits until a commit group admits this transaction, and returns its place in that group.</summary>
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
