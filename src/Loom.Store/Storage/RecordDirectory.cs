using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Raft.Platform;
using Loom.Store.Mvcc;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Storage;

/// <summary>
/// Manages a member's directory <c>records</c>: it opens the newest usable checkpoint at a start, and switches to a new
/// generation of files when a snapshot is installed.
/// </summary>
/// <remarks>
/// The directory holds the newest two checkpoints (<c>checkpoint-INDEX</c>) and the record files that they refer to
/// (<c>g-GENERATION/hlog.log.N</c>). Files to which no checkpoint refers come from a run that left none, and are
/// discarded at the start. While a snapshot is installed, the directory also has the next generation, and
/// <c>installed-INDEX</c> once that generation is complete (rule S3).
/// </remarks>
internal sealed class RecordDirectory : IRecordDirectory
{
    // How long a switch waits for a running checkpoint of the old state. It is the limit for any checkpoint (rule N3).
    private const int CheckpointMilliseconds = 60_000;

    // A store that is only written needs one page that fills, and one that goes to the disk meanwhile.
    private const int FewPages = 2;

    private readonly string path;
    private readonly RecordStoreOptions options;
    private readonly Action<Exception>? onError;
    private readonly ILogger log;
    private readonly GivenUpRecords givenUp;
    private StateOrigin whose;
    private FasterRecordStore? current;
    private long generation;
    private long erasedRevision;

    public RecordDirectory(string path, RecordStoreOptions options, Action<Exception>? onError, ILogger log)
    {
        this.path = path;
        this.options = options;
        this.onError = onError;
        this.log = log;
        Files = new(path);
        Generations = new(path);
        givenUp = new(Files, Generations);
    }

    /// <summary>The checkpoint files.</summary>
    internal CheckpointFiles Files { get; }

    /// <summary>
    /// The subdirectories with record files. Each holds one generation, which started empty or from an installed
    /// snapshot.
    /// </summary>
    internal RecordGenerations Generations { get; }

    public long ErasedRevision
    {
        get => Volatile.Read(ref erasedRevision);
        set
        {
            // The deletions of the old files must be durable first.
            Posix.FlushDirectory(Generations.PathOf(generation));
            ErasedMark.Write(path, value);
            Volatile.Write(ref erasedRevision, value);
        }
    }

    public OpenedRecords Open(StateOrigin origin, Func<StoredState, IRecordRebuild> rebuild)
    {
        try
        {
            return OpenNewest(origin, rebuild);
        }
        catch (Exception e) when (OpenProblem.Of(e) is { } obstacle)
        {
            throw new RaftException(
                RaftErrorCode.CannotOpen,
                $"The records in {path} cannot be opened now: {obstacle.Message}. {Given(origin)}. Fix the cause (limit of open files, permissions, memory, disk space) and start this member again",
                WriteOutcome.NotApplied,
                e
            );
        }
    }

    private static string Given(StateOrigin origin) =>
        origin.StartOver
            ? $"What was damaged before is kept in {GivenUpRecords.Name}; the next start begins without a state again"
            : "This is no damage, so no state was given up for it: the next start finds what this one did";

    private OpenedRecords OpenNewest(StateOrigin origin, Func<StoredState, IRecordRebuild> rebuild)
    {
        Posix.CreatePrivateDirectory(path);
        Files.DeleteTemporaries();
        whose = origin;
        Volatile.Write(ref erasedRevision, ErasedMark.Read(path));
        if (origin.StartOver)
        {
            givenUp.Take();
            return OpenEmpty(keepsSpace: false);
        }

        CheckpointSearch search = new(Files, origin, log);
        List<KeptCheckpoint> whole = search.Run();
        List<Exception> damage = search.Damage;

        // Prefer a checkpoint without damage in the records that the Raft log can replay, because a replay needs no
        // other member.
        OpenedRecords? opened = TryOpen(whole, rebuild, damage);
        if (opened is null && origin.LogBase > 0 && whole.Count > 1)
        {
            // The previous checkpoint cannot be used. So accept the newest even if it has damaged records.
            opened = TryOpen(whole[..1], rebuild, damage);
        }

        if (opened is not null)
        {
            return opened;
        }

        string what =
            damage.Count == 0
                ? $"{path} holds no checkpoint"
                : string.Join(" ", damage.Select(one => (one as LoomException)?.Text ?? one.Message).Distinct());
        if (origin.LogBase > 0)
        {
            throw new SnapshotNeededException(origin.LogBase, what.TrimEnd('.'), damage.FirstOrDefault());
        }

        if (damage.Count > 0)
        {
            log.LogWarning(
                StoreEvents.RecordsRebuilt,
                "No checkpoint of the records can be used; they are rebuilt from the whole log, which is still there. {Damage}",
                what
            );
        }

        return OpenEmpty(keepsSpace: damage.Count == 0);
    }

    public IRecordInstallation BeginInstall() => BeginInstall(options, isLoadedLater: false);

    public IRecordInstallation BeginInstallOnDisk() =>
        BeginInstall(options with { MemoryBytes = FewPages * options.PageBytes }, isLoadedLater: true);

    private RecordInstallation BeginInstall(RecordStoreOptions settings, bool isLoadedLater)
    {
        // Delete an earlier installation that was complete but never adopted, because no caller waits for it any more.
        Files.DeleteAll(static _ => false);
        Generations.Delete(one => one != generation);
        long next = Generations.Last + 1;
        CheckpointTarget target = new(Files, whose.ClusterId, whose.Member, next, isInstallation: true);
        return new RecordInstallation(
            this,
            next,
            FasterRecordStore.Open(Generations.PathOf(next), settings, onError, target),
            target,
            isLoadedLater
        );
    }

    public long FindCheckpoint() => Files.FindNewest()?.Index ?? 0;

    public IRecordReads? ReadGivenUp() => givenUp.Read();

    public void Condemn() => Files.Condemn();

    /// <summary>
    /// Makes an installed snapshot the member's state, and deletes all earlier checkpoints. It returns when that is
    /// durable. The applier's thread calls it. Without <paramref name="records"/>, <see cref="Load"/> must follow.
    /// </summary>
    internal void Replace(long installed, FasterRecordStore? records, CheckpointTarget target)
    {
        if (!current!.AwaitCheckpoint(Environment.TickCount64 + CheckpointMilliseconds))
        {
            throw new IOException(
                $"the checkpoint of the state that is replaced is not on the disk after {CheckpointMilliseconds / 1000} s"
            );
        }

        Files.Adopt(target.Index);
        target.Adopted();
        Files.DeleteAll(name => name != new CheckpointName(target.Index));
        Files.Acquit();
        current = records;
        generation = installed;
    }

    /// <summary>Opens the checkpoint of a snapshot that has just replaced the member's state (rule S13).</summary>
    internal FasterRecordStore Load(long index, Func<IRecordRebuild> rebuild)
    {
        CheckpointName name = new(index);
        List<Exception> damage = [];
        current = TryRecover(new(name, Files.Read(name)), before: null, _ => rebuild(), damage)
            ?? throw RaftException.Corruption(
                $"The snapshot of entry {index} cannot be loaded from {path}: {damage[0].Message} Restart this member: it then copies the state again."
            );
        return current;
    }

    /// <summary>
    /// Deletes the record files of the state that was replaced, and any records that were given up earlier. That state
    /// must be closed.
    /// </summary>
    internal void DeleteReplaced()
    {
        Generations.Delete(other => other != generation);
        givenUp.Delete();
    }

    private OpenedRecords? TryOpen(
        List<KeptCheckpoint> whole,
        Func<StoredState, IRecordRebuild> rebuild,
        List<Exception> damage
    )
    {
        for (int i = 0; i < whole.Count; i++)
        {
            KeptCheckpoint candidate = whole[i];
            KeptCheckpoint? before = whole
                .Skip(i + 1)
                .FirstOrDefault(other => other.File.Generation == candidate.File.Generation);
            if (TryRecover(candidate, before, rebuild, damage) is { } records)
            {
                Keep(candidate, before);
                current = records;
                generation = candidate.File.Generation;
                return new OpenedRecords(records, candidate.File.Stored, before?.Name.Index ?? 0);
            }
        }

        return null;
    }

    private FasterRecordStore? TryRecover(
        KeptCheckpoint opened,
        KeptCheckpoint? before,
        Func<StoredState, IRecordRebuild> rebuild,
        List<Exception> damage
    )
    {
        CheckpointFile from = opened.File;
        CheckpointTarget target = new(Files, from.ClusterId, from.Member, from.Generation);
        target.Found(opened, before);
        try
        {
            return FasterRecordStore.Recover(
                Generations.PathOf(from.Generation),
                options,
                onError,
                target,
                from,
                Files.PathOf(opened.Name),
                () => rebuild(from.Stored),
                intactFrom: whose.LogBase == 0 ? 0
                    : before is not null ? LogExtent.Of(Files.PathOf(before.Name), before.File).End
                    : long.MaxValue
            );
        }
        catch (Exception e)
            when (OpenProblem.Of(e) is null
                && e
                    is (
                        IOException
                        or FASTER.core.FasterException
                        or LoomException { Code: LoomErrorCode.Corruption or LoomErrorCode.MemberFailed }
                        or RaftException { Code: RaftErrorCode.Corruption }
                    )
            )
        {
            log.LogWarning(
                StoreEvents.RecordsDamaged,
                "The records of the checkpoint at entry {Index} cannot be used: {Damage}",
                from.Index,
                e.Message
            );
            damage.Add(e);
            return null;
        }
    }

    /// <summary>
    /// Deletes all but the opened checkpoint and the previous one. This must happen before anything is appended,
    /// because a newer checkpoint that could not be used refers to bytes that will be overwritten.
    /// </summary>
    private void Keep(KeptCheckpoint opened, KeptCheckpoint? before)
    {
        Files.DeleteAll(name => name != opened.Name && name != before?.Name);

        // The previous checkpoint has the same generation, because adopting a snapshot deletes all other checkpoints.
        Generations.Delete(other => other != opened.File.Generation);
        givenUp.Delete();
    }

    // The space of damaged files is not kept, because the disk's blocks may be what is damaged.
    private OpenedRecords OpenEmpty(bool keepsSpace)
    {
        long last = Generations.Last;
        generation = last + 1;
        Files.DeleteAll(static _ => true);
        Files.Acquit();
        Generations.Delete(one => one != last || !keepsSpace);
        if (last > 0 && keepsSpace)
        {
            // No checkpoint refers to these files any more. Keep their space for the entries that are replayed
            // (rule S6).
            Directory.Move(Generations.PathOf(last), Generations.PathOf(generation));
        }

        current = FasterRecordStore.Open(
            Generations.PathOf(generation),
            options,
            onError,
            new CheckpointTarget(Files, whose.ClusterId, whose.Member, generation)
        );
        Posix.FlushDirectory(path);
        return new OpenedRecords(current, null, 0);
    }
}
