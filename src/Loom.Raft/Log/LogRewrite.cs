using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Writes a repaired log into new segments beside the damaged ones, and switches to it by replacing the file of the
/// synced end (rule L11). One segment number is skipped between the two logs. So if a crash leaves both, the log does
/// not open, and is repaired again.
/// </summary>
internal static class LogRewrite
{
    /// <summary>
    /// Replaces the damaged log with the repaired one, durably. It needs enough free space for a second copy of the
    /// log.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the log.</param>
    /// <param name="log">The gathered entries. <see cref="DamagedLog.IsRepairable"/> must be true.</param>
    /// <param name="saltSeed">A random number, from which the salts of the segments are derived.</param>
    /// <param name="options">The sizes of segments and batches.</param>
    /// <exception cref="IOException">A file operation failed. The log has lost nothing by that.</exception>
    public static void Run(
        IFileSystem files,
        string directory,
        DamagedLog log,
        ulong saltSeed,
        DurableLogOptions options
    )
    {
        // Later segments were never reported as flushed, or are left from a repair that did not finish.
        Delete(files, directory, sequence => sequence > log.LastSegment);
        LogPosition gap = new(log.LastSegment + 1, 0);
        using (log)
        using (SegmentPool pool = new(files, directory, options))
        using (SyncedEnd synced = SyncedEnd.Prepare(files, directory, log.Identity))
        using (
            LogWriter writer = new(files, directory, log.Identity, options, pool, synced, Start(log), gap, 0, saltSeed)
        )
        {
            pool.Adopt(files.ListFiles(directory));
            WriteEntries(log, writer, options.BatchBytes);
        }

        SyncedEnd.Replace(files, directory);
        Delete(files, directory, sequence => sequence <= log.LastSegment);
    }

    private static StreamState Start(DamagedLog log)
    {
        long first = log.WholeAfter;
        return new([log.FirstConfiguration], new TermRuns(first, log.State.Terms.TermAt(first)))
        {
            LastIndex = first,
            HardState = log.State.HardState,
            ClusterTime = log.State.ClusterTime,
        };
    }

    private static void WriteEntries(DamagedLog log, LogWriter writer, int batchBytes)
    {
        LogBatch batch = new(writer);
        long next = log.WholeAfter + 1;
        do
        {
            batch.Reset(0);
            foreach (Entry entry in log.Read(next, log.State.LastIndex, batchBytes))
            {
                batch.Add(in entry);
                next++;
            }

            batch.CommitHint = Math.Min(log.State.CommitHint, next - 1);
            batch.Take();
            batch.Write();
            batch.Flush();
        } while (next <= log.State.LastIndex);
    }

    private static void Delete(IFileSystem files, string directory, Func<long, bool> which)
    {
        foreach (long sequence in SegmentHeader.SequencesIn(files, directory).Where(which))
        {
            files.Delete(SegmentHeader.PathOf(directory, sequence));
        }
        files.FlushDirectory(directory);
    }
}
