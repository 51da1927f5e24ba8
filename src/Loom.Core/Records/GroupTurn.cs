using System.Diagnostics;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// Holds the place of one <see cref="CommitGroup"/> in the cluster's queue of turns, in which processes wait to change
/// the same keys (rule X5).
/// </summary>
/// <remarks>
/// <para>A process near the leader always has the newer value, so it would win every conflict against a far process.
/// Therefore processes take turns, in the order in which their requests enter the log. A place expires unless it is
/// renewed, so a dead process holds the others up for a second at most.</para>
/// <para>The queue only saves failed attempts. So a request that fails is no error: the group then goes on without its
/// turn.</para>
/// </remarks>
internal sealed class GroupTurn : IDisposable
{
    /// <summary>
    /// How long a place is renewed after its turn has come. It then expires within the maximum length of a turn.
    /// </summary>
    private static readonly TimeSpan RenewsFor = TimeSpan.FromMilliseconds(
        TurnRequest.MaxTurnMilliseconds - TurnRequest.LifetimeMilliseconds
    );

    // The current place, or null. The renewals of a place stop when it is no longer stored here.
    private volatile Place? place;

    /// <summary>Whether the group has a place in the queue, which it must use or leave.</summary>
    public bool IsQueued => place is not null;

    /// <summary>
    /// The request to attach to a transaction, so that its success ends the turn. It is null if the group has no place.
    /// </summary>
    public TurnRequest? Use => place is { } own ? new TurnRequest(own.Ticket, TurnStep.Use, []) : null;

    /// <summary>
    /// Waits until no other process is ahead of this one on these keys. If the group has a place already, it keeps that
    /// place.
    /// </summary>
    /// <param name="store">The store to which the requests go. The rights of its user decide for which keys the place
    /// can hold other writers back.</param>
    /// <param name="keys">What the group will read and write.</param>
    /// <param name="insists">Whether to take a place even if no other process waits, so that plain writes are held back
    /// too.</param>
    /// <param name="isWanted">Says whether a caller still waits for the turn.</param>
    public async Task TakeAsync(ILoomStore store, KeyRange[] keys, bool insists, Func<bool> isWanted)
    {
        if (place is { IsOver: true })
        {
            Dispose();
        }

        Place own = place ?? new Place(store, LeaseIds.Draw());
        own.Keys = keys;
        TurnStep step = insists || IsQueued ? TurnStep.Join : TurnStep.JoinIfContended;
        TransactionResult? result = await own.SendAsync(step).ConfigureAwait(false);
        // A sum of 0 means that no other process waits for these keys, so no place was taken.
        if (result is { Sum: 0 })
        {
            return;
        }

        while (result is { Succeeded: false } && isWanted())
        {
            result = await own.SendAsync(TurnStep.Join).ConfigureAwait(false);
        }

        if (!IsQueued)
        {
            own.Began = Stopwatch.GetTimestamp();
            place = own;
            _ = RenewAsync(own);
        }
    }

    /// <summary>Notes that a transaction with <see cref="Use"/> has succeeded, which has ended the turn.</summary>
    public void NoteUsed() => place = null;

    /// <summary>Leaves the queue, so that the next process need not wait until the place expires.</summary>
    public void Dispose()
    {
        _ = place?.SendAsync(TurnStep.Leave);
        place = null;
    }

    private async Task RenewAsync(Place own)
    {
        while (true)
        {
            await Task.Delay(TurnRequest.RenewalMilliseconds).ConfigureAwait(false);
            if (place != own || own.IsOver)
            {
                return;
            }

            await own.SendAsync(TurnStep.Join).ConfigureAwait(false);
        }
    }

    private sealed class Place(ILoomStore store, long ticket)
    {
        public long Ticket => ticket;

        public KeyRange[] Keys { get; set; } = [];

        /// <summary>The <see cref="Stopwatch"/> timestamp at which the turn came.</summary>
        public long Began { get; set; }

        public bool IsOver => Stopwatch.GetElapsedTime(Began) > RenewsFor;

        /// <summary>Sends one request for this place. It returns null if the request has failed.</summary>
        public async Task<TransactionResult?> SendAsync(TurnStep step)
        {
            TurnRequest request = new(ticket, step, step == TurnStep.Leave ? [] : Keys);
            try
            {
                return await store.TransactAsync(new Transaction([], [], []) { Turn = request }).ConfigureAwait(false);
            }
            catch (Exception error) when (error is LoomException or ObjectDisposedException)
            {
                return null;
            }
        }
    }
}
