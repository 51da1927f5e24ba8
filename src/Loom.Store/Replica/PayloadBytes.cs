using Loom.Core.Runtime;

namespace Loom.Store.Replica;

/// <summary>
/// Lets writes with large values wait until those before them have left room in Raft's queue, which would refuse them
/// (rule P5). So a burst of 400 puts of 250 kB is slowed down to the pace of the disks, and none of them fails.
/// </summary>
/// <remarks>Each user first waits behind its own writes. So users take turns, however many one of them sends.</remarks>
/// <param name="timeout">How long a write waits behind those of its user, behind those of others, and for room.</param>
internal sealed class PayloadBytes(TimeSpan timeout)
{
    /// <summary>The size up to which a write never waits here. Raft's queue has room for 16,384 of them.</summary>
    public const int SmallBytes = 4 << 10;

    /// <summary>The bytes that may be under way. That is half of Raft's queue, and the rest is for small writes.</summary>
    public const long MaxBytes = 32 << 20;

    private const string Everyone = "";

    private readonly KeyedLock users = new(static _ => Busy(), static (_, _) => Busy());
    private readonly KeyedLock replica = new(static _ => Busy(), static (_, _) => Busy());
    private readonly Lock gate = new();
    private long underWay;
    private TaskCompletionSource? released;

    /// <summary>Waits until a write of this size may be sent. Dispose of the result when the write has ended.</summary>
    /// <param name="user">The caller, or null for the embedding process.</param>
    /// <param name="bytes">The size of the write.</param>
    /// <param name="cancellationToken">Stops the waiting.</param>
    /// <exception cref="LoomException">Overloaded: the timeout has run out, or 10,000 writes of the user wait.</exception>
    public async ValueTask<IDisposable> EnterAsync(string? user, long bytes, CancellationToken cancellationToken)
    {
        await users.EnterAsync(user ?? "", timeout, cancellationToken).ConfigureAwait(false);
        try
        {
            await TakeInTurnAsync(bytes, cancellationToken).ConfigureAwait(false);
            return new Permit(this, bytes);
        }
        finally
        {
            users.Leave(user ?? "");
        }
    }

    private static LoomException Busy() =>
        new(
            LoomErrorCode.Overloaded,
            "Writes with large values arrive at this replica faster than the cluster stores them, and this one has waited too long. Nothing was applied. Try again after a moment, with fewer calls at a time."
        );

    /// <summary>Only one write at a time waits for room, so that smaller ones cannot starve it.</summary>
    private async ValueTask TakeInTurnAsync(long bytes, CancellationToken cancellationToken)
    {
        await replica.EnterAsync(Everyone, timeout, cancellationToken).ConfigureAwait(false);
        try
        {
            while (TakeOrWait(bytes) is { } room)
            {
                await room.WaitAsync(timeout, cancellationToken).ConfigureAwait(false);
            }
        }
        catch (TimeoutException)
        {
            throw Busy();
        }
        finally
        {
            replica.Leave(Everyone);
        }
    }

    /// <summary>Takes the bytes and returns null, or returns a task that completes when there is more room.</summary>
    private Task? TakeOrWait(long bytes)
    {
        lock (gate)
        {
            if (underWay > 0 && underWay + bytes > MaxBytes)
            {
                released = new(TaskCreationOptions.RunContinuationsAsynchronously);
                return released.Task;
            }

            underWay += bytes;
            return null;
        }
    }

    private void Release(long bytes)
    {
        lock (gate)
        {
            underWay -= bytes;
            released?.TrySetResult();
        }
    }

    private sealed class Permit(PayloadBytes owner, long bytes) : IDisposable
    {
        public void Dispose() => owner.Release(bytes);
    }
}
