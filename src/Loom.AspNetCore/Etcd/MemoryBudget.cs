namespace Loom.AspNetCore.Etcd;

/// <summary>
/// A bound in bytes on what the requests that are being read hold at a moment. A call that needs no more than
/// <see cref="FreeBytes"/> takes nothing of it, so small calls never wait for large ones.
/// </summary>
/// <param name="bytes">For all requests together.</param>
/// <param name="share">For those of one connection.</param>
internal sealed class MemoryBudget(long bytes, long share = long.MaxValue)
{
    /// <summary>What a call may hold without asking. More is taken in steps of this size.</summary>
    public const int FreeBytes = 64 * 1024;

    private readonly Lock gate = new();
    private readonly ConnectionBytes taken = new();

    /// <summary>The most that the requests of one connection may hold.</summary>
    public long Share => Math.Min(bytes, share);

    public long Taken => taken.Total;

    /// <summary>A room of a part of the memory that the process may use. One connection may hold half of it.</summary>
    /// <param name="part">16 is a sixteenth.</param>
    /// <param name="least">Not less than this.</param>
    public static MemoryBudget OfMemory(int part, long least)
    {
        long bytes = Math.Max(least, GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / part);
        return new MemoryBudget(bytes, bytes / 2);
    }

    /// <summary>
    /// Makes what a call holds fit what it needs. False: there is no room, and the call keeps what it held.
    /// </summary>
    public bool TryGrow(string connection, ref long held, long needed)
    {
        if (needed <= FreeBytes || needed <= held)
        {
            return true;
        }

        long more = ((needed + FreeBytes - 1) / FreeBytes * FreeBytes) - held;
        lock (gate)
        {
            if (taken.Total + more > bytes || taken.Of(connection) + more > share)
            {
                return false;
            }

            taken.Add(connection, more);
        }

        held += more;
        return true;
    }

    /// <summary>Gives back all that a call holds.</summary>
    public void Give(string connection, ref long held)
    {
        if (held != 0)
        {
            lock (gate)
            {
                taken.Add(connection, -held);
            }

            held = 0;
        }
    }
}
