namespace Loom.Core.Runtime;

/// <summary>The part of a <see cref="QueryMemory"/> that one query holds.</summary>
/// <param name="memory">The budget.</param>
internal sealed class MemoryShare(QueryMemory memory) : IDisposable
{
    // Only a query that takes any memory pays for the finalizer of an account.
    private QueryMemory.Account? account;

    public QueryMemory Memory => memory;

    public long Bytes => account?.Bytes ?? 0;

    /// <summary>Makes the share cover this much memory if there is room now. It never makes it smaller.</summary>
    public bool TryCover(long bytes, MemoryClaim claim)
    {
        if (bytes <= Math.Max(memory.FreeBytes, Bytes))
        {
            return true;
        }

        // Some room to grow spares most calls the lock.
        account ??= new(memory);
        return memory.TryResize(account, bytes + Math.Min(bytes / 8, 8 * memory.FreeBytes), claim)
            || memory.TryResize(account, bytes, claim);
    }

    /// <summary>Gives back all that it has beyond this size.</summary>
    public void ShrinkTo(long bytes)
    {
        bytes = bytes <= memory.FreeBytes ? 0 : bytes;
        if (bytes < Bytes)
        {
            _ = memory.TryResize(account!, bytes, MemoryClaim.Spare);
        }
    }

    /// <summary>Gives all back, and waits for a share of this size, or for the largest that any query can get.</summary>
    /// <exception cref="LoomException">Overloaded: too many queries wait, or the others keep their memory.</exception>
    public Task WaitAsync(long bytes, CancellationToken ct)
    {
        Dispose();
        return memory.TakeAsync(account ??= new(memory), Math.Min(bytes, memory.MaxBytesInTurn), ct);
    }

    /// <summary>Gives all back. The share can be used again.</summary>
    public void Dispose() => ShrinkTo(0);
}
