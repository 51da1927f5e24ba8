using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>The range of addresses that FASTER's log had at a checkpoint.</summary>
/// <param name="Begin">The address of the first byte in use.</param>
/// <param name="End">The address after the last byte.</param>
/// <param name="Hot">The address from which the records were in memory. It is the start of a page, or
/// <paramref name="Begin"/>.</param>
internal readonly record struct LogExtent(long Begin, long End, long Hot)
{
    /// <summary>Reads the addresses from FASTER's metadata in a checkpoint.</summary>
    /// <exception cref="CheckpointDamagedException">The metadata is unreadable, or its addresses are
    /// impossible.</exception>
    public static LogExtent Of(string path, CheckpointFile checkpoint)
    {
        try
        {
            HybridLogRecoveryInfo info = FasterCommits.Parse(checkpoint.Log);
            long begin = info.beginAddress;
            long end = info.finalLogicalAddress;
            long hot = Math.Min(info.headAddress, end - 1) / checkpoint.PageBytes * checkpoint.PageBytes;
            LogExtent extent = new(begin, end, Math.Max(begin, hot));
            return begin < 0 || end < begin || info.startLogicalAddress > end || begin % 8 != 0 || end % 8 != 0
                ? throw new FormatException($"{extent}")
                : extent;
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException or FasterException)
        {
            throw new CheckpointDamagedException(
                path,
                64,
                $"FASTER's description of its log cannot be read ({e.Message})",
                e
            );
        }
    }
}
