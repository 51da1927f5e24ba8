using System.Diagnostics;
using System.Threading.Channels;
using Loom.Raft;
using Loom.Raft.Host;
using Loom.Raft.Model;
using Loom.Store.Model;
using Loom.Store.Replica;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Loom.Store.Backups;

/// <summary>What the parts of a member's archiver share.</summary>
internal sealed class ArchiveContext(StoreReplica replica, RaftNode node)
{
    public StoreReplica Replica => replica;

    public IRaftNode Node => node;

    public CommittedLog Entries { get; } = node.Committed;

    public GuardedStorage Storage { get; } = BackupSettings.StorageOf(replica.Options);

    public ArchiveKeys Keys { get; } = new(replica.Options);

    public BackupNotes Notes { get; } = new(replica.Options.DataDirectory);

    public ILogger Log { get; } =
        (replica.Options.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger(BackupEvents.Category);

    /// <summary>The newest pieces of this member, whose lengths the next listing must confirm.</summary>
    public Channel<ArchiveFile> Written { get; } =
        Channel.CreateBounded<ArchiveFile>(
            new BoundedChannelOptions(1024) { FullMode = BoundedChannelFullMode.DropOldest }
        );

    public ArchivePace Pace => replica.Options.ArchivePace;

    /// <summary>The agreed date, in milliseconds since 1970.</summary>
    public long Date => replica.Time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>The cluster time, in seconds.</summary>
    public long Elapsed => replica.ClusterTime / 1_000_000_000;

    /// <summary>The <see cref="Stopwatch"/> timestamp at which the cluster time began.</summary>
    public long TimestampOfStart => TimestampOf(Date - (replica.ClusterTime / 1_000_000));

    /// <summary>Returns the <see cref="Stopwatch"/> timestamp of an agreed date in the past.</summary>
    public long TimestampOf(long date) =>
        Stopwatch.GetTimestamp() - (long)(Math.Max(0, Date - date) / 1000.0 * Stopwatch.Frequency);

    /// <summary>Returns the files that retention deletes now, or would delete in <paramref name="margin"/> seconds.</summary>
    public List<ArchiveFile> Expired(ArchiveListing listing, long margin = 0) =>
        ArchivePlan.Expired(
            listing,
            Entries.Lineage,
            Elapsed + margin - (replica.Options.BackupKeepDays * Pace.DaySeconds)
        );

    /// <summary>Writes into the data directory where the archive is, so that <c>loom recover</c> finds it.</summary>
    public void NotePlace()
    {
        string place = Storage.IsFolder ? Path.GetFullPath(Storage.Location) : Storage.Location;
        string keyFile = replica.Options.BackupKeyFile;
        Notes.WriteArchive(new ArchiveNote(place, string.IsNullOrEmpty(keyFile) ? "" : Path.GetFullPath(keyFile)));
    }

    /// <summary>Returns the description of a new file of this member, without its range and its date.</summary>
    public ArchiveFile NewFile(long generation) =>
        new()
        {
            Generation = generation,
            Cluster = Entries.Lineage.Cluster,
            Elapsed = Elapsed,
            Writer = node.Status.MemberId.Value,
        };

    /// <summary>Throws unless this cluster may add files to the archive (rule B4).</summary>
    /// <exception cref="IOException">The archive belongs to another cluster.</exception>
    public void RequireOwner(ArchiveListing listing)
    {
        Lineage own = Entries.Lineage;
        if (listing.Current is not { Cluster: var owner } || own.IsOrReplaces(owner))
        {
            return;
        }

        const string Fix =
            "Give this cluster a place of its own (--backup-dir, --backup-url, LoomOptions.BackupDirectory).";
        if (own.CopyOf != 0)
        {
            throw new IOException(
                $"This cluster is a copy of {own.CopyOf:x}, and writes nothing into the archive of the cluster {owner:x}. {Fix}"
            );
        }

        if (!BackupSettings.Ignores(replica.Options, owner))
        {
            string advice = listing.Generations.Any(one => one.Cluster == own.Cluster)
                ? "It has continued this cluster's archive, so this one was replaced or given up, and has old data. Stop this member."
                : Fix;
            throw new IOException(
                $"The archive there belongs to the cluster {owner:x}. {advice} If that cluster does not count and is stopped for good (LoomOptions.IgnoreBackupsOf), add --ignore-backups-of {owner:x} instead."
            );
        }
    }
}
