using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>Makes and opens the log of a member in its directory.</summary>
internal static class LogDirectory
{
    /// <summary>
    /// Makes the log of a new member, whose record 0 is the initial configuration (N5); durable on return. What a
    /// formation that did not finish left behind is removed;
    /// a log that holds an entry, a term or a vote is refused.
    /// </summary>
    /// <param name="files">Where.</param>
    /// <param name="directory">Of the log.</param>
    /// <param name="identity">Whose.</param>
    /// <param name="initial">The initial configuration.</param>
    /// <param name="saltSeed">Random.</param>
    /// <param name="options">Sizes.</param>
    /// <param name="start">Behind which entry it begins: the last one of a backup that the cluster begins from, or
    /// none.</param>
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

        // The synced end first, at (0, 0): until it has moved, nothing that follows counts as a log.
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
    /// Opens the log of a member that was formed. Everything it reports is flushed (L5); writing goes on in a fresh
    /// segment (L2).
    /// </summary>
    /// <exception cref="CorruptionException">Damage below the end that was flushed, or missing files (L4).</exception>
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
            // Throws: a log whose synced end is missing is damaged, not unfinished.
            SyncedEnd.Open(files, directory, identity: null).Dispose();
        }

        // Segments before the synced end: a crash in between must leave what this method will clean up again.
        foreach (string name in names.OrderBy(n => n == SyncedEnd.FileName))
        {
            files.Delete($"{directory}/{name}");
            files.FlushDirectory(directory);
        }
    }
}
