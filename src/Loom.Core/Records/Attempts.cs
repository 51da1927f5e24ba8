using System.Diagnostics;

namespace Loom.Store.Records;

/// <summary>
/// The attempts of one call that reads, decides and writes under a condition. The caller makes another attempt only
/// when the store has said that the last one changed nothing. An unknown outcome is an exception, and ends the call.
/// </summary>
internal sealed class Attempts(ILoomStore store, TimeSpan timeout, CancellationToken ct) : IDisposable
{
    public static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(30);

    private const int LossesWithoutPause = 2;
    private const int LongestPauseMilliseconds = 50;

    private readonly long began = Stopwatch.GetTimestamp();
    private readonly KeyedLock turns = TurnsOf(store);
    private readonly List<string> held = [];
    private int losses;

    /// <summary>This replica has applied all that was acknowledged before the call.</summary>
    public bool IsFresh { get; set; }

    /// <summary>The time for further attempts is over.</summary>
    public bool IsSpent => Left == TimeSpan.Zero;

    /// <inheritdoc cref="Transaction.Losses"/>
    public int Losses => losses < LossesWithoutPause ? 0 : losses;

    /// <summary>Of the timeout.</summary>
    public TimeSpan Left => TimeSpan.FromTicks(Math.Max(0, (timeout - Stopwatch.GetElapsedTime(began)).Ticks));

    /// <summary>Takes the turn of a key until this is disposed. True: the call had to wait.</summary>
    public async ValueTask<bool> QueueAsync(string key)
    {
        bool waited = await turns.EnterAsync(key, Left, ct).ConfigureAwait(false);
        held.Add(key);
        return waited;
    }

    public async ValueTask RefreshAsync()
    {
        await store.ReadBarrierAsync(ct).ConfigureAwait(false);
        IsFresh = true;
    }

    /// <summary>Another writer came first. Returns when the next attempt may begin.</summary>
    /// <exception cref="LoomException">Conflict: the timeout has run out.</exception>
    public async ValueTask LoseAsync(string key)
    {
        // The response came when this replica had applied the attempt, so it has the winner's write, too.
        losses++;
        if (IsSpent && losses > LossesWithoutPause)
        {
            throw TypedErrors.Conflict(key, losses);
        }

        if (losses > LossesWithoutPause)
        {
            // Pauses of random length keep processes from losing in step.
            await Task.Delay(Random.Shared.Next(1, Math.Min(2 * losses, LongestPauseMilliseconds)), ct)
                .ConfigureAwait(false);
        }
    }

    public void Dispose()
    {
        held.ForEach(turns.Leave);
        held.Clear();
    }

    /// <summary>Inside the function of a transaction, the call would wait for a turn that the transaction holds.</summary>
    private static KeyedLock TurnsOf(ILoomStore store)
    {
        TransactionReads.ThrowIfInside(store);
        return KeyedLock.Of(store);
    }
}
