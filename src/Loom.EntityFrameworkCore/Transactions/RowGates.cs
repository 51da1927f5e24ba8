using System.Runtime.CompilerServices;
using Loom.EntityFrameworkCore.Storage;
using Loom.EntityFrameworkCore.Writes;

namespace Loom.EntityFrameworkCore.Transactions;

/// <summary>Lets only a few transactions of this process into the cluster's queue for one row. Safe from any thread.</summary>
/// <remarks>Each member of that queue reads all of it, so a long one would starve the process. Waiting here costs nothing.</remarks>
internal sealed class RowGates
{
    /// <summary>The max number of transactions at one gate.</summary>
    public const int MaxWaiters = 10_000;

    private const int Places = 16;

    private static readonly ConditionalWeakTable<LoomDatabase, RowGates> All = [];

    private readonly Dictionary<RowLock, (SemaphoreSlim Places, int Users)> gates = [];

    public static RowGates Of(LoomDatabase database) => All.GetOrCreateValue(database);

    /// <summary>Waits for a place, and returns whether it has got one.</summary>
    /// <param name="places">The places.</param>
    /// <param name="nextPause">Returns how long to wait until it is called again, or null to go on without a place.</param>
    /// <param name="ct">Ends the wait.</param>
    public static async ValueTask<bool> PassAsync(SemaphoreSlim places, Func<TimeSpan?> nextPause, CancellationToken ct)
    {
        // One wait keeps its position in the line through all pauses.
        using CancellationTokenSource stop = new();
        Task turn = places.WaitAsync(stop.Token);
        try
        {
            while (!turn.IsCompleted && nextPause() is { } pause)
            {
                await turn.WaitAsync(pause, ct).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                ct.ThrowIfCancellationRequested();
            }
        }
        catch
        {
            if (await EndAsync().ConfigureAwait(false))
            {
                places.Release();
            }

            throw;
        }

        return turn.IsCompletedSuccessfully || await EndAsync().ConfigureAwait(false);

        async Task<bool> EndAsync()
        {
            await stop.CancelAsync().ConfigureAwait(false);
            await turn.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return turn.IsCompletedSuccessfully;
        }
    }

    /// <summary>Returns the places for a row, or null if too many wait for them. Call <see cref="Leave"/> unless it is null.</summary>
    public SemaphoreSlim? Approach(RowLock row)
    {
        lock (gates)
        {
            (SemaphoreSlim places, int users) = gates.TryGetValue(row, out (SemaphoreSlim, int) gate)
                ? gate
                : (new(Places), 0);
            if (users == MaxWaiters)
            {
                return null;
            }

            gates[row] = (places, users + 1);
            return places;
        }
    }

    public void Leave(RowLock row, bool hasPlace)
    {
        lock (gates)
        {
            (SemaphoreSlim places, int users) = gates[row];
            if (users == 1)
            {
                gates.Remove(row);
                return;
            }

            gates[row] = (places, users - 1);
            if (hasPlace)
            {
                places.Release();
            }
        }
    }
}
