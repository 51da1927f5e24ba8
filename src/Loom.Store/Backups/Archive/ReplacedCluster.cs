using System.Diagnostics;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Backups;

/// <summary>The cluster that a restore replaces, as its archive shows it (rule B4).</summary>
/// <param name="Lineage">Its history, with which the new cluster proves to the fleet that it is the successor.</param>
/// <param name="Revision">The highest revision that it is known to have reached.</param>
/// <param name="Epoch">Its epoch, or 0 if it has no base of its own.</param>
internal sealed record ReplacedCluster(Lineage Lineage, long Revision, long Epoch = 0)
{
    /// <summary>
    /// Adds clusters that went on without the archive, so that their members stop too (rule H4). Nothing shows their
    /// token, which is taken to be that of this cluster or of the new one.
    /// </summary>
    public ReplacedCluster Including(IEnumerable<ulong> others, string newToken)
    {
        ulong[] proofs = [Lineage.TokenProof, LeaderNote.ProofOf(InitialConfiguration.TokenHash(newToken))];
        IEnumerable<EarlierCluster> added = others.SelectMany(
            _ => proofs,
            (id, proof) => new EarlierCluster(id, proof)
        );
        return this with { Lineage = Lineage with { Earlier = [.. Lineage.Earlier.Union(added)] } };
    }

    /// <summary>
    /// Returns why this cluster cannot be replaced, or null if it can. The flags of a restore may have stayed in a unit
    /// file, or have been copied into a rehearsal. So the cluster must still own its archive, and have stopped writing it.
    /// </summary>
    public static async Task<string?> ObstacleAsync(
        BackupSource source,
        ulong id,
        LoomOptions options,
        CancellationToken token
    )
    {
        if (await FindArchiveAsync(source, options, token).ConfigureAwait(false) is not var (storage, current))
        {
            return null;
        }

        if (current.Cluster != id)
        {
            return $"the archive in {storage.Location} belongs to the cluster {current.Cluster:x}, and not to {id:x}. If that cluster runs, an empty member joins it. If it is lost, {ArchiveErrors.RestoreAdvice(storage.Location, current.Cluster, options)}";
        }

        // A cluster that runs adds a piece in this time, even without writes. The age of the last piece cannot replace
        // the wait, because this machine's date may be wrong.
        for (long since = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(since) < options.ArchivePace.Silence; )
        {
            await Task.Delay(options.ArchivePace.Round, token).ConfigureAwait(false);
            ArchiveListing later = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
            if (later.Current?.End.Date != current.End.Date)
            {
                return $"the cluster {id:x} still runs, and writes its archive in {storage.Location}. For a rehearsal, leave --replaces (LoomOptions.ReplacesCluster) out. To replace that cluster, stop its members first";
            }
        }

        return null;
    }

    /// <summary>
    /// Describes the cluster with this id, which must be that of the restored state or a successor.
    /// </summary>
    public static async Task<ReplacedCluster> FindAsync(
        BackupSource source,
        InspectedBackup backup,
        ulong id,
        LoomOptions options,
        CancellationToken token
    )
    {
        ulong restored = backup.Report.ClusterId;
        if (!source.IsArchive && restored == id)
        {
            return new(RaftRestoration.LineageOf(backup.Description), Revision: 0);
        }

        if (
            await FindArchiveAsync(source, options, token).ConfigureAwait(false) is var (storage, current)
            && current.Cluster == id
        )
        {
            ArchiveListing listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
            ArchiveGeneration[] own = [.. listing.Generations.Where(one => one.Cluster == id)];
            Lineage lineage = RaftRestoration.LineageOf(backup.Description);
            long epoch = 0;
            if (restored != id && own.SelectMany(one => one.Bases).LastOrDefault() is { } start)
            {
                SnapshotManifest head = await BackupFile
                    .ReadStartAsync(storage.SourceOf(start.Name), BackupSettings.Keys(options), token)
                    .ConfigureAwait(false);
                lineage = RaftRestoration.LineageOf(head);
                epoch = StateHeader.Decode(head.Header.Span).State.Epoch;
            }
            else if (restored != id)
            {
                // A successor that was lost before its first base has left only its id.
                lineage = lineage.Restored(restored, isCopy: false) with
                {
                    Cluster = id,
                    TokenProof = lineage.TokenProof,
                };
            }

            if (lineage.IsOrReplaces(restored))
            {
                return new(lineage, own.Max(one => one.Files.Max(file => file.Revision)), epoch);
            }
        }

        throw ArchiveErrors.OfOtherCluster(source.Path, restored, id);
    }

    /// <summary>
    /// Returns the archive that is being restored. For a single backup, it returns the archive in the member's own place,
    /// or else the one beside the file, or null.
    /// </summary>
    public static async Task<(GuardedStorage Storage, ArchiveGeneration Current)?> FindArchiveAsync(
        BackupSource source,
        LoomOptions options,
        CancellationToken token
    )
    {
        List<GuardedStorage> places = [];
        if (!source.IsArchive && BackupSettings.HavePlace(options))
        {
            places.Add(BackupSettings.StorageOf(options));
        }

        places.Add(
            source is { IsArchive: false, Storage.IsFolder: true }
                ? new GuardedStorage(new BackupFolder(Path.GetDirectoryName(Path.GetFullPath(source.Path))!))
                : source.Storage
        );
        foreach (GuardedStorage storage in places)
        {
            try
            {
                ArchiveListing listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
                if (
                    listing.Current is { } current
                    && (source.IsArchive || !BackupSettings.Ignores(options, current.Cluster))
                )
                {
                    return (storage, current);
                }
            }
            catch (Exception exception)
                when (!source.IsArchive && exception is IOException or UnauthorizedAccessException)
            {
                // The operator has named a file, so the loss of the archive must not keep the cluster down.
                continue;
            }
        }

        return null;
    }
}
