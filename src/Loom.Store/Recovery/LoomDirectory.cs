using Loom.Raft;
using Loom.Raft.DataDirectory;
using Loom.Store.Events;
using Loom.Store.Model;
using Loom.Store.Storage;

namespace Loom.Administration;

/// <summary>
/// Inspects the data directory of a stopped member without changing it. It verifies every checksum, and tells whether a
/// member could start from the directory.
/// </summary>
internal static class LoomDirectory
{
    /// <summary>
    /// Reads and verifies all files of a data directory, which takes time in proportion to their size. Damage is listed
    /// in the report, and not thrown.
    /// </summary>
    /// <exception cref="LoomException">CannotOpen: a member is running in the directory, or it is no data directory, or
    /// another version wrote it and this one cannot use it.</exception>
    public static LoomDirectoryReport Verify(string path)
    {
        try
        {
            using RaftDirectory directory = RaftDirectory.OpenForReading(path);
            RaftDirectoryReport raft = directory.Examine(new StoredStore(directory.Path), TrialReplay.Always);
            List<CheckpointReport> checkpoints = new CheckpointInspector(
                Path.Combine(directory.Path, "records"),
                raft.ClusterId,
                raft.MemberId
            ).Run();
            string? obstacle = ProblemOf(directory.Path, raft, checkpoints, out string start);
            return new LoomDirectoryReport
            {
                Path = directory.Path,
                Raft = raft,
                Checkpoints = checkpoints,
                Damage =
                [
                    .. raft.Faults.Select(exception => exception.Message),
                    .. raft.Log?.Damage is { } damage
                        ? [damage + (obstacle is null ? " Start the member: it repairs its log." : "")]
                        : (string[])[],
                    .. raft.Dispensable,
                    .. checkpoints
                        .Select(checkpoint => checkpoint.Damage ?? checkpoint.DamagedRecords)
                        .OfType<string>()
                        .Distinct(),
                ],
                WouldStart = obstacle is null,
                Start = obstacle ?? start,
            };
        }
        catch (RaftException exception)
        {
            throw NodeErrors.Translate(exception, isWrite: false, CancellationToken.None);
        }
        catch (Exception exception) when (exception.GetBaseException() is OutOfMemoryException)
        {
            throw new LoomException(
                LoomErrorCode.CannotOpen,
                $"{path} cannot be verified, because this process has too little memory for its data. No file was changed. Run the command with more memory.",
                WriteOutcome.NotApplied,
                exception
            );
        }
    }

    /// <summary>
    /// Returns the events that the member of a directory has recorded, oldest first, and at most 1,000. Damaged events
    /// are left out, and the member and datacenter of each event are empty. It also works while the member runs.
    /// </summary>
    /// <exception cref="IOException">The directory has no file of events, or the file cannot be read.</exception>
    /// <exception cref="UnauthorizedAccessException">This user may not read the file.</exception>
    public static IReadOnlyList<LoomEvent> ReadEvents(string path)
    {
        using JournalFile file = new(path);
        return [.. file.Peek().OfType<KeptEvent>().OrderBy(kept => kept.Number).Select(kept => kept.Show("", ""))];
    }

    /// <summary>
    /// Returns why no member could start from the directory, or null if one could. In that case
    /// <paramref name="start"/> describes what it would start from.
    /// </summary>
    private static string? ProblemOf(
        string path,
        RaftDirectoryReport raft,
        List<CheckpointReport> checkpoints,
        out string start
    )
    {
        start = "";
        if (raft.Faults.Count > 0)
        {
            return "what is damaged cannot be done without; in a larger cluster the member puts the directory aside and joins again, alone it refuses";
        }

        if (raft.Refusal is { } refusal)
        {
            return refusal;
        }

        if (raft.Log is not { } log)
        {
            start =
                (
                    raft.RestoredFrom is null
                        ? ""
                        : $"from the backup {raft.RestoredFrom}, up to entry {raft.RestoredIndex}; "
                )
                + (
                    raft.Proposed.Count == 0
                        ? "a cluster is to be formed first"
                        : $"it has agreed to form a cluster of {string.Join(", ", raft.Proposed)}"
                );
            return
                raft.RestoredFrom is null
                || checkpoints.Exists(one =>
                    one is { IsInstalled: true, Damage: null } && one.Index == raft.RestoredIndex
                )
                ? null
                : "the state that was restored is not whole: remove what is in the directory, and restore it again";
        }

        CheckpointReport? newest = checkpoints.FirstOrDefault(one =>
            one.Damage is null && (one.IsInstalled ? one.Index == log.BaseIndex : one.Index >= log.BaseIndex)
        );
        if (log.DamagedIndex > (newest?.Index ?? 0) && log.Configuration.Members.Count == 1)
        {
            return $"entry {log.DamagedIndex} is damaged, and a cluster of one has no copy of it. Restore a backup, or see what is left: loom recover {path}";
        }

        if (newest is not null)
        {
            start =
                $"from the checkpoint at entry {newest.Index} and {log.LastIndex - newest.Index} entries of the log";
            return LostTail(log, newest);
        }

        if (log.BaseIndex == 0)
        {
            start = "from the whole log";
            return null;
        }

        string missing = $"no checkpoint can be used, and the log begins after entry {log.BaseIndex}";
        start =
            $"without a state: {missing}; it keeps its id and its log, votes, serves no read, and takes the state of another member that holds entry {log.BaseIndex} (what is left of its own is kept in records/given-up until then)";
        return log.Configuration.Members.Count > 1
            ? null
            : $"{missing}, and in a cluster of one there is no member to take a state from: restore a backup";
    }

    /// <summary>
    /// Returns a message if the log does not contain the checkpoint's last entry with the same term (rule L9), and
    /// otherwise null.
    /// </summary>
    private static string? LostTail(RaftLogReport log, CheckpointReport newest)
    {
        if (newest.Index > log.LastIndex)
        {
            return $"the log has lost its tail: it ends at entry {log.LastIndex}, and the checkpoint is at entry {newest.Index}";
        }

        long term = log.TermAt(newest.Index);
        return newest.Index == 0 || term == newest.Term
            ? null
            : $"entry {newest.Index} is of term {term} in the log and of term {newest.Term} in the checkpoint";
    }
}
