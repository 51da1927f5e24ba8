using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Creates a member's log in its directory, or opens the log and recovers it from a crash.</summary>
internal static class LogDirectory
{
    /// <summary>
    /// Creates the log of a new member, with the initial configuration as record 0 (rule N5). The log is durable on
    /// return. Files of a formation that did not finish are removed first. But if the directory has a log with an
    /// entry, a term or a vote, the call fails.
    /// </summary>
    /// <param name="files">The file system.</param>
    /// <param name="directory">The directory of the log.</param>
    /// <param name="identity">The cluster and the member that own the log.</param>
    /// <param name="initial">The initial configuration.</param>
    /// <param name="saltSeed">A random number, from which the salts of the segments are derived.</param>
    /// <param name="options">The sizes, or null for the defaults.</param>
    /// <param name="start">The last entry of the backup from which the cluster starts, or the default if there is no
    /// backup.</param>
    public static RecoveredLog Create(
        IFileSystem files,
        string directory,
        LogIdentity identity,
        Configuration initial,
        ulong saltSeed,
        DurableLogOptions? options = null,
        LogStart start = default
    )
    {
        options ??= new DurableLogOptions();
        files.CreateDirectory(directory);
        int slash = directory.LastIndexOf('/');
        if (slash > 0)
        {
            files.FlushDirectory(directory[..slash]);
        }
        RemoveUnfinished(files, directory, start);

        // Create the synced end first, at (0, 0). Until it has moved, the segments do not count as a log.
        SyncedEnd.Create(files, directory, identity);
        StreamState state = new(start, ConfigurationCodec.Encode(initial));
        using (SyncedEnd synced = SyncedEnd.Open(files, directory, identity))
        using (SegmentPool pool = new(files, directory, options))
        using (
            LogWriter writer = new(
                files,
                directory,
                identity,
                options with
                {
                    SegmentBytes = SegmentHeader.BlockBytes,
                    ZeroFillBytes = 0,
                },
                pool,
                synced,
                state,
                default,
                0,
                ~saltSeed
            )
        )
        {
            LogBatch first = new(writer);
            first.Reset(0);
            first.Take();
            first.Write();
            first.Flush();
        }

        return Open(files, directory, identity, saltSeed, options);
    }

    /// <summary>
    /// Opens the log of a member whose cluster has formed, and cuts off a write that a crash has torn. All that the
    /// result reports is flushed (rule L5). New batches go into a fresh segment (rule L2).
    /// </summary>
    /// <exception cref="CorruptionException">A flushed record is damaged, or a file is missing (rule L4).</exception>
    /// <exception cref="RaftException">CannotOpen: the files are another member's, or of a newer format.</exception>
    /// <exception cref="IOException">A file operation failed.</exception>
    public static RecoveredLog Open(
        IFileSystem files,
        string directory,
        LogIdentity identity,
        ulong saltSeed,
        DurableLogOptions? options = null
    )
    {
        options ??= new DurableLogOptions();
        SyncedEnd synced = SyncedEnd.Open(files, directory, identity);
        try
        {
            LogScan scan = LogScan.Read(files, directory, identity, synced.Position, options.IndexStrideBytes);

            // A log of a later feature level must be refused before recovery changes a file (rule L13).
            _ = scan.Content.State.DecodeConfigurations();
            _ = StreamState.Decode(scan.UnprovenConfigurations);
            LogRecovery recovery = new(files, directory, scan);
            recovery.Flush();
            LogReplay content = scan.Content;
            StreamState state = content.State;
            SegmentPool pool = new(files, directory, options);
            pool.Adopt(files.ListFiles(directory));
            LogWriter writer = new(
                files,
                directory,
                identity,
                options,
                pool,
                synced,
                state.Copy(),
                scan.End,
                scan.EndChecksum,
                saltSeed
            );
            recovery.Settle(writer);
            writer.PrepareRescue();
            content.Index.DropBelow(state.BaseIndex);
            LogSegments segments = new(
                scan.Segments,
                content.Index,
                new SegmentReader(files, directory, content.Index),
                pool
            );
            return new RecoveredLog(
                new DurableLog(options, pool, writer, segments, content),
                state.HardState,
                Math.Min(state.CommitHint, state.LastIndex),
                state.DecodeConfigurations(),
                state.ClusterTime
            );
        }
        catch
        {
            synced.Dispose();
            throw;
        }
    }

    private static void RemoveUnfinished(IFileSystem files, string directory, LogStart start)
    {
        IReadOnlyList<string> names = files.ListFiles(directory);
        if (files.FileExists($"{directory}/{SyncedEnd.FileName}"))
        {
            using SyncedEnd synced = SyncedEnd.Open(files, directory, identity: null);
            if (synced.Position.Sequence > 0)
            {
                StreamState found = LogScan
                    .Read(files, directory, synced.Identity!.Value, synced.Position, int.MaxValue)
                    .Content.State;
                if (found.LastIndex > start.Index || found.HardState != new HardState(start.Term, MemberId.None))
                {
                    throw RaftException.CannotOpen(
                        $"{directory} already holds the log of a member (term {found.HardState.Term}, last entry {found.LastIndex}), but its identity file says that it was never formed. "
                            + "Restore the identity file that belongs to it, or move the directory away."
                    );
                }
            }
        }
        else if (names.Any(n => SegmentHeader.SequenceOf(n) is not null))
        {
            // This throws, because a log without its synced end is damaged, and not just unfinished.
            SyncedEnd.Open(files, directory, identity: null).Dispose();
        }

        // Delete the synced end last. A crash in between then leaves a state that this method can clean up again.
        foreach (string name in names.OrderBy(n => n == SyncedEnd.FileName))
        {
            files.Delete($"{directory}/{name}");
            files.FlushDirectory(directory);
        }
    }
}
