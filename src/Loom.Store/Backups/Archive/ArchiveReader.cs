using System.Security.Cryptography;
using System.Text;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Apply;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Snapshots;

namespace Loom.Store.Backups;

/// <summary>
/// Gives the state of a cluster at a time: it installs a base, and applies the archived entries as a member would.
/// Restores, tests and reverts all use it. It never gives another state than the one that was asked for (rule B3).
/// </summary>
/// <remarks>It needs the memory of one index of all keys. The values are in a <see cref="ScratchFile"/>.</remarks>
internal sealed class ArchiveReader : IDisposable
{
    // Dates of different members, and of a write that was under way for long, differ by less than this.
    private const long DateToleranceMilliseconds = 60_000;
    private const int TrimmedKeysPerStep = 4096;

    private readonly Queue<Entry> pending = [];
    private readonly RestoreProgress progress;
    private SnapshotReplay replay = null!;
    private ArchiveCursor? cursor;
    private ArchiveBatch? batch;
    private LoomException? mismatch;

    private ArchiveReader(ArchiveTarget target)
    {
        Machine = new LoomStateMachine(new KeyIndex(), () => new ScratchRecords(target.ScratchDirectory));
        progress = target.Progress ?? new RestoreProgress();
    }

    /// <summary>
    /// The state. If a revision was asked for, it may be a few revisions later, because writes share entries of the log.
    /// </summary>
    public LoomStateMachine Machine { get; }

    /// <summary>The revision that was asked for, or that belongs to the time.</summary>
    public long Revision { get; private set; }

    /// <summary>The revision before the entries that were applied last.</summary>
    public long RevisionBefore { get; private set; }

    public Lineage Lineage => replay.Lineage;

    /// <summary>The cluster time of the last applied entry, in nanoseconds. Leases expire by it.</summary>
    public long ClusterTime => replay.ClusterTime;

    /// <summary>Until when this generation of the archive has every write. It is null for a single backup.</summary>
    public DateTimeOffset? CompleteUntil => cursor?.End.Time;

    /// <summary>The base from which the replay has started.</summary>
    public LoomBackupReport Base { get; private set; } = null!;

    /// <summary>A SHA-256 hash that identifies the state. It does not depend on the base or on the pieces.</summary>
    public byte[] Digest => SHA256.HashData(Encoding.ASCII.GetBytes($"{Lineage.Position} {replay.Hash:x}"));

    /// <summary>Reads an archive up to the target, or a whole single backup.</summary>
    /// <exception cref="LoomException">Corruption: a file that is needed is missing or damaged. CannotOpen: the source
    /// is of another cluster or does not reach the target, or the keys do not fit.</exception>
    public static async Task<ArchiveReader> OpenAsync(
        BackupSource source,
        ArchiveTarget target,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        ArchiveReader reader = new(target);
        try
        {
            BackupSource start = await reader.FindBaseAsync(source, target, keys, token).ConfigureAwait(false);
            await reader.InstallAsync(start, target, keys, token).ConfigureAwait(false);
            await reader.ReplayAsync(source.Path, target, token).ConfigureAwait(false);
            return reader;
        }
        catch (RaftException exception)
        {
            reader.Dispose();
            throw NodeErrors.OfBackup(source.Path, exception);
        }
        catch (LoomException damage)
            when (damage.Code == LoomErrorCode.Corruption && reader is { cursor: not null, replay: null })
        {
            reader.Dispose();
            throw new LoomException(
                damage.Code,
                $"{damage.Text} Move that base out of the archive, and try again: the replay then starts from the base before it, if there is one."
            );
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    /// <summary>Throws if a time or a revision is asked of a backup that has only one state.</summary>
    public static void RequireNewest(BackupSource backup, ArchiveTarget target)
    {
        if (!target.IsNewest)
        {
            throw ArchiveErrors.Refused(
                $"{backup.Path} is a single backup, which has one state. For a time or a revision, name the folder or the URL of an archive."
            );
        }
    }

    /// <summary>Applies one more entry to <see cref="Machine"/>. Returns false at the end of the generation.</summary>
    public async ValueTask<bool> AdvanceAsync(CancellationToken token)
    {
        while (pending.Count == 0)
        {
            if (!await LoadBatchAsync(token).ConfigureAwait(false))
            {
                return mismatch is null ? false : throw mismatch;
            }
        }

        Apply(1);
        return true;
    }

    /// <inheritdoc cref="SnapshotReplay.Capture"/>
    public RaftSnapshot Capture() => replay.Capture();

    public void Dispose() => Machine.Dispose();

    private async Task<BackupSource> FindBaseAsync(
        BackupSource source,
        ArchiveTarget target,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        if (!source.IsArchive)
        {
            RequireNewest(source, target);
            return source;
        }

        ArchiveListing listing = await ArchiveListing.ReadAsync(source.Storage, token).ConfigureAwait(false);
        ArchiveFile start = target.FindBase(listing, source.Path);
        cursor = new ArchiveCursor(source.Storage, listing, start, keys);
        return source.Storage.SourceOf(start.Name);
    }

    private async Task InstallAsync(
        BackupSource start,
        ArchiveTarget target,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        progress.Begin("verifying the base", cursor?.Start.Bytes ?? 0, until: 0.1);
        InspectedBackup backup = await BackupFile
            .InspectAsync(start, keys, progress.Advance, token)
            .ConfigureAwait(false);
        Base = backup.Report;
        if (target.Cluster is { } wanted && wanted != Base.ClusterId)
        {
            throw ArchiveErrors.OfOtherCluster(start.Path, Base.ClusterId, wanted);
        }

        using IStateInstallation installation = Machine.BeginInstall(backup.Description.At, backup.Description.Header);
        progress.Begin("loading the base", Base.SizeBytes, until: 0.2);
        await BackupFile.InstallAsync(start, keys, backup, installation, progress.Advance, token).ConfigureAwait(false);
        replay = new SnapshotReplay(Machine, backup.Description, installation);
    }

    private async Task ReplayAsync(string place, ArchiveTarget target, CancellationToken token)
    {
        progress.Begin("replaying the log", cursor?.BytesUntil(target) ?? 0, until: 0.7);
        bool isReached = true;
        if (target.Time is { } time)
        {
            isReached = await ReplayUntilAsync(place, time.ToUnixTimeMilliseconds(), token).ConfigureAwait(false);
        }
        else if (target.Revision is { } revision)
        {
            while (isReached && Machine.Revision < revision)
            {
                isReached = await AdvanceAsync(token).ConfigureAwait(false);
            }
        }
        else
        {
            long last = target.Until?.Last ?? long.MaxValue;
            while (replay.Index < last && await LoadBatchAsync(token).ConfigureAwait(false))
            {
                Apply(pending.TakeWhile(entry => entry.Index <= last).Count());
            }

            isReached = target.Until is null || replay.Index == last;
        }

        if (mismatch is not null)
        {
            throw mismatch;
        }

        Revision = isReached
            ? target.Revision ?? Machine.Revision
            : throw ArchiveErrors.NotReached(place, target, cursor!.Listing);
    }

    /// <summary>Applies the entries before the first write after a date. Returns false if the archive ends earlier.</summary>
    private async Task<bool> ReplayUntilAsync(string place, long date, CancellationToken token)
    {
        if (cursor!.Start.Date == date)
        {
            return true;
        }

        while (await LoadBatchAsync(token).ConfigureAwait(false))
        {
            Apply(pending.TakeWhile(entry => DateOf(entry) <= date).Count());
            if (pending.Count > 0 || (batch!.CompleteUntil >= date && batch.End.Index == replay.Index))
            {
                bool goesBack = cursor.ReturnsBefore(date - DateToleranceMilliseconds, batch!.CompleteUntil);
                return goesBack ? throw ArchiveErrors.Ambiguous(place, Machine.Revision) : true;
            }
        }

        return false;
    }

    private async Task<bool> LoadBatchAsync(CancellationToken token)
    {
        token.ThrowIfCancellationRequested();
        if (cursor is null || await cursor.NextAsync(token).ConfigureAwait(false) is not { } next)
        {
            return false;
        }

        batch = next;
        progress.Advance(cursor.ReadBytes);
        if (next.End.Index >= replay.Index && !Lineage.Contains(next.Previous))
        {
            throw cursor.Damaged($"The piece does not continue the log after entry {replay.Index}.");
        }

        foreach (Entry entry in next.Entries.Where(entry => entry.Index > replay.Index))
        {
            pending.Enqueue(entry);
        }

        return true;
    }

    private void Apply(int count)
    {
        if (count == 0)
        {
            return;
        }

        // Trimming comes first, so that the caller can still read what these entries have replaced.
        for (bool isMore = true; isMore; )
        {
            isMore = Machine.Trimming.Step(TrimmedKeysPerStep);
        }

        Entry[] entries = new Entry[count];
        for (int i = 0; i < count; i++)
        {
            entries[i] = pending.Dequeue();
        }

        RevisionBefore = Machine.Revision;
        replay.Apply(entries);
        if (pending.Count == 0 && batch!.Hash != 0)
        {
            // A member whose own state was wrong has archived right entries with a wrong hash. The hash covers all
            // earlier entries, so a later match proves them too.
            mismatch =
                batch.Hash == replay.Hash
                    ? null
                    : mismatch
                        ?? cursor!.Damaged(
                            $"Its entries give another state at entry {replay.Index} than the cluster had. Use the version of Loom that wrote them."
                        );
        }
    }

    /// <summary>Returns the latest date of the writes in an entry, or 0 if it has none (rule T7).</summary>
    private static long DateOf(Entry entry) => ArchiveBatch.CommandsOf(entry).Max(command => (long?)command.Date) ?? 0;
}
