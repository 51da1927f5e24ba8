using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.Commands;
using Loom.Store.Snapshots;
using Loom.Store.State;

namespace Loom.Store.Backups;

/// <summary>
/// Looks in an archive for an erase that came after a state which is being restored. That state may still have the
/// erased values, such as the data of a customer who has asked to be forgotten (rule B8).
/// </summary>
/// <remarks>
/// It skips files that are damaged or whose key is missing, because those are the reason for many a restore of an
/// earlier time.
/// </remarks>
internal sealed class LaterErase(GuardedStorage storage, LoomBackupKeys? keys, InspectedBackup restored)
{
    private long RestoredErase => restored.Header.State.EraseRevision;

    /// <summary>Throws if the archive shows such an erase.</summary>
    /// <exception cref="LoomException">CannotOpen: there is one.</exception>
    public async Task RequireNoneAsync(CancellationToken token)
    {
        ArchiveListing listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
        IEnumerable<ArchiveGeneration> later = listing.Generations.SkipWhile(one =>
            one.Cluster != restored.Report.ClusterId || one.Newest.Last < restored.Report.Index
        );
        List<long> erases = [];
        foreach (ArchiveGeneration generation in later)
        {
            erases.AddRange(await FindAsync(generation, token).ConfigureAwait(false));
        }

        if (erases is [var first, ..])
        {
            string last = erases[^1] == first ? "" : $", and than the last one at revision {erases[^1]}";
            throw ArchiveErrors.Refused(
                $"That state is older than the erase at revision {first}{last}, so it may bring erased values back. Restore a later state. "
                    + "Or add --with-erased (loom serve: --restore-with-erased, LoomOptions.RestoreWithErased), and then delete those values and run loom erase again."
            );
        }
    }

    /// <summary>Returns the revisions of later erases. A base knows the last one before it, so only later pieces are read.</summary>
    private async Task<List<long>> FindAsync(ArchiveGeneration generation, CancellationToken token)
    {
        List<long> erases = [];
        bool isSuccessor = generation.Cluster == restored.Report.ClusterId;
        long covered = isSuccessor ? restored.Report.Index : 0;
        if (
            generation.Bases is [.., var start]
            && await TryReadStartAsync(start, token).ConfigureAwait(false) is { } head
        )
        {
            isSuccessor = RaftRestoration.LineageOf(head).IsOrReplaces(restored.Report.ClusterId);
            long erased = StateHeader.Decode(head.Header.Span).State.EraseRevision;
            if (isSuccessor && erased > RestoredErase)
            {
                erases.Add(erased);
            }

            covered = Math.Max(covered, start.Last);
        }

        foreach (ArchiveFile piece in generation.Pieces.Where(one => isSuccessor && one.Last > covered))
        {
            List<ArchiveBatch> batches = await TryReadAsync(piece, token).ConfigureAwait(false);
            IEnumerable<CompactCommand> found = batches
                .SelectMany(batch => batch.Entries)
                .Where(entry => entry.Index > covered)
                .SelectMany(ArchiveBatch.CommandsOf)
                .OfType<CompactCommand>()
                .Where(command => command.Erases && command.Revision > RestoredErase);
            erases.AddRange(found.Select(command => command.Revision));
        }

        return erases;
    }

    private async Task<SnapshotManifest?> TryReadStartAsync(ArchiveFile start, CancellationToken token)
    {
        try
        {
            return await BackupFile.ReadStartAsync(storage.SourceOf(start.Name), keys, token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is RaftException or FileNotFoundException)
        {
            return null;
        }
    }

    private async Task<List<ArchiveBatch>> TryReadAsync(ArchiveFile piece, CancellationToken token)
    {
        try
        {
            return await PieceFile.ReadAsync(storage, piece, keys, token).ConfigureAwait(false);
        }
        catch (Exception exception) when (exception is RaftException or FileNotFoundException)
        {
            return [];
        }
    }
}
