using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Writes a repaired log into new segments beside the damaged ones, and puts it in force with the synced end (L11).
/// A gap in the sequence parts the two. So a log that a crash leaves with both does not open, and is repaired again.
/// </summary>
internal static class LogRewrite
{
    /// <summary>Durable on return. It needs the space of the log once more.</summary>
    /// <param name="files">Where.</param>
    /// <param name="directory">Of the log.</param>
    /// <param name="log">It must be repairable.</param>
    /// <param name="saltSeed">Random.</param>
    /// <param name="options">Sizes.</param>
    /// <exception cref="IOException">A file operation failed. The log holds what it held.</exception>
    public static void Run(
        IFileSystem files,
        string directory,
        DamagedLog log,
        ulong saltSeed,
        DurableLogOptions options
    )
    {
        // These were never reported, or are of a repair that did not finish.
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
