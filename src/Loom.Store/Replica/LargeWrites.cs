using System.Diagnostics.CodeAnalysis;
using Loom.Core.Runtime;

namespace Loom.Store.Replica;

/// <summary>
/// Lets a replica have only one write with the full budget under way (rule S12). Otherwise a caller could put a
/// thousand of them into the log, and all other writes would wait for the sum of their budgets.
/// </summary>
/// <remarks>
/// Each user first waits behind its own large writes. So users take turns, however many one of them sends.
/// </remarks>
/// <param name="timeout">How long a write waits behind those of its user, and then behind those of others.</param>
[SuppressMessage(
    "Design",
    "CA1001",
    Justification = "Nothing asks the semaphore for a wait handle, so it holds nothing."
)]
internal sealed class LargeWrites(TimeSpan timeout)
{
    private readonly KeyedLock users = new(static _ => Busy(), static (_, _) => Busy());
    private readonly SemaphoreSlim replica = new(1);

    /// <summary>Waits until a large write may be sent. Dispose of the result when that write has ended.</summary>
    /// <param name="user">The caller, or null for the embedding process.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">Overloaded: the timeout has run out, or 10,000 writes of the user wait.</exception>
    public async ValueTask<IDisposable> EnterAsync(string? user, CancellationToken cancellationToken)
    {
        string queue = user ?? "";
        await users.EnterAsync(queue, timeout, cancellationToken).ConfigureAwait(false);
        try
        {
            bool hasEntered = await replica.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
            return hasEntered ? new Permit(this, queue) : throw Busy();
        }
        catch
        {
            users.Leave(queue);
            throw;
        }
    }

    private static LoomException Busy() =>
        new(
            LoomErrorCode.Overloaded,
            "This write touches very many keys or bytes. A replica sends such writes one at a time, and too many are waiting. Nothing was applied. Try again after a moment."
        );

    private sealed class Permit(LargeWrites owner, string queue) : IDisposable
    {
        public void Dispose()
        {
            owner.replica.Release();
            owner.users.Leave(queue);
        }
    }
}
