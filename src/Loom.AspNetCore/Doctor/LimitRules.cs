using Loom.Store.Inspection;

namespace Loom.AspNetCore.Doctor;

/// <summary>Finds members whose process is short of memory or file descriptors.</summary>
internal static class LimitRules
{
    /// <summary>Below this limit of file descriptors a busy node may have to refuse clients.</summary>
    public const int ComfortableFiles = 4096;

    /// <summary>
    /// The memory that a member needs beside its records: for the runtime, the index of keys, the log's buffers and the
    /// calls under way.
    /// </summary>
    private const long OtherMemoryBytes = 128L << 20;

    /// <summary>Finds the members whose memory cuts, or would cut, the history that the others have room for.</summary>
    public static IEnumerable<Finding> OfHistory(ClusterView cluster)
    {
        foreach (Examined one in cluster.Examined)
        {
            Examined roomiest = cluster.Examined.MaxBy(other => other.Facts.SpareVersions)!;
            Examined largest = cluster.Examined.MaxBy(MemoryOf)!;
            if (one.Facts.CutsHistory && 2 * one.Facts.SpareVersions < roomiest.Facts.SpareVersions)
            {
                string since = one.Facts.HistorySince is { } date ? $" It reaches back to {Words.Date(date)}." : "";
                yield return Checks.HistoryCutByMember.Warning(
                    $"{one.Name} has cut the history of all members, because its memory has room for {Words.Count(one.Facts.SpareVersions, "old version")}. {roomiest.Name} has room for {roomiest.Facts.SpareVersions}.{since}",
                    one.Name
                );
            }
            else if (MemoryOf(one) > 0 && 2 * MemoryOf(one) <= MemoryOf(largest))
            {
                yield return Checks.HistoryCutByMember.Note(
                    $"{one.Name} may use {Words.Size(MemoryOf(one))} of memory, and {largest.Name} {Words.Size(MemoryOf(largest))}. When {one.Name} has no room for more history, it compacts for all.",
                    one.Name
                );
            }
        }

        static long MemoryOf(Examined one) => one.Root.Process.MemoryLimitBytes;
    }

    public static IEnumerable<Finding> Of(Examined one)
    {
        ProcessReport process = one.Root.Process;
        long memory = process.MemoryLimitBytes;
        if (
            memory > 0
            && (process.ResidentBytes >= 0.9 * memory || memory < process.RecordMemoryBytes + OtherMemoryBytes)
        )
        {
            yield return Checks.MemoryLow.Warning(
                $"{one.Name} may use {Words.Size(memory)} of memory, and uses {Words.Size(process.ResidentBytes)}. Its records may take {Words.Size(process.RecordMemoryBytes)}.",
                one.Name
            );
        }

        if (process.FileLimit < ComfortableFiles)
        {
            yield return Checks.FileLimitLow.Warning(
                $"{one.Name} may open {process.FileLimit} files and sockets.",
                one.Name
            );
        }

        if (process.OpenFiles >= 0.8 * process.FileLimit)
        {
            yield return Checks.FilesNearLimit.Warning(
                $"{one.Name} has {process.OpenFiles} of {process.FileLimit} files and sockets open.",
                one.Name
            );
        }
    }
}
