using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>Addresses of FASTER's log at a checkpoint.</summary>
/// <param name="Begin">The first byte in use.</param>
/// <param name="End">The byte after the last one.</param>
/// <param name="Hot">From here on the records were in memory: the start of a page, or the begin.</param>
internal readonly record struct LogExtent(long Begin, long End, long Hot)
{
    /// <exception cref="CheckpointDamagedException">That cannot be.</exception>
    public static LogExtent Of(string path, CheckpointFile checkpoint)
    {
        try
        {
            HybridLogRecoveryInfo info = FasterCommits.Parse(checkpoint.Log);
            (long begin, long end) = (info.beginAddress, info.finalLogicalAddress);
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
