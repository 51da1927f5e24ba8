using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Store.Commands;
using Loom.Store.Model;

namespace Loom.Store.Replica;

/// <summary>
/// Limits the sum of the first budgets that one user has under way at a replica (rule S12). Each of them is small, but
/// a thousand writes that all use theirs up would keep the writes of other users waiting for seconds.
/// </summary>
/// <param name="timeout">How long a write waits behind those of its user, and then for each of them to end.</param>
internal sealed class FirstTries(TimeSpan timeout)
{
    /// <summary>The sum for one user. It allows about 240 small transactions at a time.</summary>
    public const long MaxBytes = 2 * WorkBudget.DefaultBytes;

    private readonly KeyedLock queues = new(static _ => Busy(), static (_, _) => Busy());
    private readonly Lock gate = new();
    private readonly Dictionary<string, Balance> balances = [];

    /// <summary>
    /// Returns the user whose limit a command counts towards, or null. A plain put does not count, because it does no
    /// more work than its size, and thousands must be under way between distant datacenters.
    /// </summary>
    public static string? UserOf(Command command) =>
        command is PutCommand { Put: { IncludePrevious: false, ReadsRecord: false } put }
        && MapKeys.PartOf(put.Key.Span, out _) == MapPart.None
            ? null
            : command.Caller?.User;

    /// <summary>Waits until a user may send a write with this budget. Dispose of the result when it has ended.</summary>
    /// <exception cref="LoomException">Overloaded: the timeout has run out, or 10,000 writes of the user wait.</exception>
    public async ValueTask<IDisposable> EnterAsync(string user, long budget, CancellationToken cancellationToken)
    {
        // Only the first write of a user's queue waits for room, so small writes cannot starve a larger one.
        await queues.EnterAsync(user, timeout, cancellationToken).ConfigureAwait(false);
        try
        {
            while (TakeOrWait(user, budget) is { } released)
            {
                await released.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
            }

            return new Permit(this, user, budget);
        }
        catch (TimeoutException)
        {
            throw Busy();
        }
        finally
        {
            queues.Leave(user);
        }
    }

    private static LoomException Busy() =>
        new(
            LoomErrorCode.Overloaded,
            "This user has too many writes under way at this replica. Nothing was applied. Try again after a moment, with fewer calls at a time."
        );

    /// <summary>Takes the budget and returns null, or returns a task that completes when there is more room.</summary>
    private Task? TakeOrWait(string user, long budget)
    {
        lock (gate)
        {
            if (!balances.TryGetValue(user, out Balance? own))
            {
                own = new Balance();
                balances.Add(user, own);
            }
            else if (own.Bytes + budget > MaxBytes)
            {
                own.Released = new(TaskCreationOptions.RunContinuationsAsynchronously);
                return own.Released.Task;
            }

            own.Bytes += budget;
            return null;
        }
    }

    private void Release(string user, long budget)
    {
        lock (gate)
        {
            Balance own = balances[user];
            own.Bytes -= budget;
            own.Released?.TrySetResult();
            if (own.Bytes == 0)
            {
                balances.Remove(user);
            }
        }
    }

    private sealed class Balance
    {
        public long Bytes { get; set; }

        public TaskCompletionSource? Released { get; set; }
    }

    private sealed class Permit(FirstTries owner, string user, long budget) : IDisposable
    {
        public void Dispose() => owner.Release(user, budget);
    }
}
