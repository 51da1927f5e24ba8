using Loom.AspNetCore.Etcd.Admission;

namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Limits how many bytes the requests that are being read hold together. A call that needs no more than
/// <see cref="FreeBytes"/> takes nothing from the budget, so small calls never wait for large ones.
/// </summary>
/// <param name="bytes">The limit for all requests together.</param>
/// <param name="share">The limit for the requests of one connection.</param>
internal sealed class MemoryBudget(long bytes, long share = long.MaxValue)
{
    /// <summary>
    /// The bytes that a call's request may hold without counting towards the shared memory limit. A larger request
    /// reserves memory in multiples of this size.
    /// </summary>
    public const int FreeBytes = 64 * 1024;

    private readonly Lock gate = new();
    private readonly Holdings taken = new(bytes, share);

    /// <summary>The max number of bytes that the requests of one connection may hold.</summary>
    public long Share { get; } = Math.Min(bytes, share);

    public long Taken => taken.Total;

    /// <summary>
    /// Creates a limit for the memory of requests, as a fraction of the memory that the process may use. One connection
    /// may hold half of it.
    /// </summary>
    /// <param name="part">The divisor. For example, 16 gives a sixteenth of the memory.</param>
    /// <param name="least">The min size of the budget in bytes.</param>
    public static MemoryBudget OfMemory(int part, long least)
    {
        long bytes = Math.Max(least, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / part);
        return new MemoryBudget(bytes, bytes / 2);
    }

    /// <summary>
    /// Raises the bytes that a call holds until they cover <paramref name="needed"/>. Returns false if the budget has
    /// no room, and the call then keeps what it held.
    /// </summary>
    public bool TryGrow(Holder holder, ref long held, long needed)
    {
        if (needed <= FreeBytes || needed <= held)
        {
            return true;
        }

        long more = ((needed + FreeBytes - 1) / FreeBytes * FreeBytes) - held;
        lock (gate)
        {
            if (!taken.HasRoom(more) || !taken.IsWithinShare(holder, more))
            {
                return false;
            }

            taken.Add(holder, more);
        }

        held += more;
        return true;
    }

    /// <summary>Returns all bytes that a call holds to the budget.</summary>
    public void Give(Holder holder, ref long held)
    {
        if (held != 0)
        {
            lock (gate)
            {
                taken.Add(holder, -held);
            }

            held = 0;
        }
    }
}
