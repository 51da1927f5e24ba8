using Loom.Core.Model;

namespace Loom.Core.Transactions;

/// <summary>
/// Decides which request a process sends next while it waits for its turn at some keys, and when it stops waiting
/// (rule X5). It has no clock and sends nothing, so that the simulator can run it too.
/// </summary>
/// <param name="first">The step of the first request.</param>
/// <param name="began">The process's clock at that request, in milliseconds.</param>
internal sealed class TurnWait(TurnStep first, long began)
{
    /// <summary>
    /// How long a process waits without getting closer to its turn. No turn lasts that long, so the process ahead is
    /// faulty then. The queue has a max length, so this bounds the whole wait.
    /// </summary>
    public const int MaxStandstillMilliseconds = TurnRequest.MaxTurnMilliseconds + TurnRequest.LifetimeMilliseconds;

    private int fewestAhead = int.MaxValue;
    private long advancedAt = began;

    /// <summary>The step of the request to send now.</summary>
    public TurnStep Step { get; private set; } = first;

    /// <summary>Takes the response to the last request.</summary>
    /// <param name="placesAhead">Its <see cref="TransactionResult.PlacesAhead"/>.</param>
    /// <param name="now">The process's clock, in milliseconds.</param>
    /// <returns>True to send <see cref="Step"/>. False to run the transaction now, with or without a turn.</returns>
    public bool Continues(int? placesAhead, long now)
    {
        // A join gets no place if the keys are not contended, the queue is full, or the user may not write them.
        bool gotNoPlace = placesAhead is null && Step != TurnStep.Renew;
        if (placesAhead == 0 || gotNoPlace)
        {
            return false;
        }

        if (placesAhead < fewestAhead)
        {
            fewestAhead = placesAhead.Value;
            advancedAt = now;
        }

        // A process whose place has expired, as after a pause, joins again at the end.
        Step = placesAhead is null ? TurnStep.Join : TurnStep.Renew;
        return now - advancedAt < MaxStandstillMilliseconds;
    }
}
