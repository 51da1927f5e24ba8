using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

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
/// <param name="last">The turn before, which may have taken a place for this group, or null.</param>
internal sealed class GroupTurn(LastTurn? last) : IDisposable
{
    /// <summary>
    /// For how long this process keeps renewing its place once it is first among the processes that wait to write the
    /// same keys. The place then expires within <c>TurnRequest.MaxTurnMilliseconds</c>.
    /// </summary>
    private static readonly TimeSpan RenewsFor = TimeSpan.FromMilliseconds(
        TurnRequest.MaxTurnMilliseconds - TurnRequest.LifetimeMilliseconds
    );

    // The current place, or null. The renewals of a place stop when it is no longer stored here.
    private volatile Place? place;

    // The place that the turn before has taken, until this group starts to wait in it.
    private Place? inherited = last?.NextTicket is { } ticket ? new(last.Store, ticket) : null;

    /// <summary>
    /// Whether the commit group has a place among the processes that wait to write the same keys. It must use that
    /// place for a commit, or leave it.
    /// </summary>
    public bool IsQueued => place is not null;

    /// <summary>Whether a request has found another process in the queue for the same keys.</summary>
    public bool HasMetRivals { get; private set; }

    /// <summary>
    /// The request to attach to the commit, so that its success lets the next waiting process write the same keys. It
    /// is null if this commit group has no place among those processes.
    /// </summary>
    public TurnRequest? Use =>
        place switch
        {
            null => null,
            { } own when Rejoins => new(own.Ticket, TurnStep.UseAndRejoin, own.Keys),
            { } own => new(own.Ticket, TurnStep.Use, []),
        };

    /// <summary>Whether the commit should also take a place for the next group of this process.</summary>
    public bool Rejoins { get; set; }

    /// <summary>The ticket of the place that the commit has taken for the next group, or null.</summary>
    public long? NextTicket { get; private set; }

    /// <summary>
    /// Joins the cluster's queue of processes that want to write these keys, and waits until no other process is ahead.
    /// If this commit group has a place in that queue already, it keeps that place. <see cref="TurnWait"/> bounds the
    /// wait.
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

        Place own = place ?? new Place(store, inherited?.Ticket ?? LeaseIds.Draw());
        own.Keys = keys;
        TurnStep join = insists ? TurnStep.Join : TurnStep.JoinIfContended;
        TurnWait wait = new(IsQueued || inherited is not null ? TurnStep.Renew : join, Environment.TickCount64);
        inherited = null;
        TransactionResult? result;
        do
        {
            result = await own.SendAsync(wait.Step).ConfigureAwait(false);
            HasMetRivals |= result is { HasRivals: true };
        } while (result is not null && wait.Continues(result.PlacesAhead, Environment.TickCount64) && isWanted());

        // A request that has failed may still have taken a place, so the commit must end that place too.
        if (result is { PlacesAhead: null })
        {
            place = null;
        }
        else if (!IsQueued)
        {
            own.Began = Stopwatch.GetTimestamp();
            place = own;
            _ = RenewAsync(own);
        }
    }

    /// <summary>
    /// Notes that a commit with <see cref="Use"/> has succeeded, and so has given up this process's place among the
    /// waiting writers.
    /// </summary>
    public void NoteUsed()
    {
        NextTicket = Rejoins ? place?.Ticket : null;
        place = null;
    }

    /// <summary>
    /// Leaves the cluster's queue of processes that wait to write the same keys, so that the next process need not wait
    /// until this one's place expires.
    /// </summary>
    public void Dispose()
    {
        _ = (place ?? inherited)?.SendAsync(TurnStep.Leave);
        inherited = null;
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

            await own.SendAsync(TurnStep.Renew).ConfigureAwait(false);
        }
    }

    private sealed class Place(ILoomStore store, long ticket)
    {
        public long Ticket => ticket;

        public KeyRange[] Keys { get; set; } = [];

        /// <summary>
        /// The <see cref="Stopwatch"/> timestamp at which this process became the first of those that wait to write the
        /// same keys.
        /// </summary>
        public long Began { get; set; }

        public bool IsOver => Stopwatch.GetElapsedTime(Began) > RenewsFor;

        /// <summary>
        /// Sends one request to take, renew or leave this place among the processes that wait to write the same keys.
        /// It returns null if the request has failed.
        /// </summary>
        public async Task<TransactionResult?> SendAsync(TurnStep step)
        {
            TurnRequest request = new(ticket, step, step == TurnStep.Leave ? [] : Keys);
            try
            {
                return await store.TransactAsync(new Transaction([], [], []) { Turn = request }).ConfigureAwait(false);
            }
            catch (Exception error)
            {
                store.DroppedErrors.Note(error, "take or leave a turn at busy keys");
                return null;
            }
        }
    }
}
