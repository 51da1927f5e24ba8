using System.Diagnostics;
using Loom.Store.Model;

namespace Loom.Store.Records;

/// <summary>
/// The place of one <see cref="CommitGroup"/> in the queue in which processes wait to change the same keys (X5). The queue
/// only saves failed attempts. So a request that fails is no error: the group then goes on without its turn.
/// </summary>
internal sealed class GroupTurn : IDisposable
{
    private static readonly TimeSpan RenewsFor = TimeSpan.FromMilliseconds(
        TurnRequest.MaxTurnMilliseconds - TurnRequest.LifetimeMilliseconds
    );

    // The renewals of a place go on while it is this one.
    private volatile Place? place;

    /// <summary>Whether it has a place, which it must use or leave.</summary>
    public bool IsQueued => place is not null;

    /// <summary>What a transaction carries so that its success ends the turn. It is null without a place.</summary>
    public TurnRequest? Use => place is { } own ? new TurnRequest(own.Ticket, TurnStep.Use, []) : null;

    /// <summary>Returns when no other process is ahead of this one on these keys. A place that it has already is kept.</summary>
    /// <param name="store">Takes the requests. The rights of its user say for which keys it can hold other writers back.</param>
    /// <param name="keys">What the group will read and write.</param>
    /// <param name="insists">Takes a place even if no other process waits, so that plain writes are held back too.</param>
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

    /// <summary>A transaction with <see cref="Use"/> has succeeded, so the place is gone.</summary>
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

        /// <summary>When its turn came.</summary>
        public long Began { get; set; }

        public bool IsOver => Stopwatch.GetElapsedTime(Began) > RenewsFor;

        /// <summary>Returns null if the request has failed.</summary>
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
