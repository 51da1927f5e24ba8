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
