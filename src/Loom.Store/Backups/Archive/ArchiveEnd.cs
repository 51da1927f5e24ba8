using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;

namespace Loom.Store.Backups;

/// <summary>The last entry of a file of the archive. Any history that contains it also has all earlier ones (rule H1).</summary>
/// <param name="Position">The position of that entry.</param>
/// <param name="KeyId">The key that encrypts the file, or null if it is plain.</param>
internal sealed record ArchiveEnd(HistoryPosition Position, string? KeyId)
{
    /// <summary>Reads the end of a file. A plain file is read although there are keys, because no value is taken from it.</summary>
    /// <exception cref="RaftException">Corruption: the file is damaged. CannotOpen: its key is missing.</exception>
    public static async Task<ArchiveEnd> ReadAsync(
        GuardedStorage storage,
        ArchiveFile file,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        (_, string? keyId) = await BackupFile.IdentifyAsync(storage, file.Name, token).ConfigureAwait(false);
        LoomBackupKeys? needed = keyId is null ? null : keys;
        if (file.IsBase)
        {
            SnapshotManifest start = await BackupFile
                .ReadStartAsync(storage.SourceOf(file.Name), needed, token)
                .ConfigureAwait(false);
            Lineage lineage = RaftRestoration.LineageOf(start);
            return new(lineage.PositionAt(file.Last) ?? lineage.Position, keyId);
        }

        List<ArchiveBatch> batches = await PieceFile.ReadAsync(storage, file, needed, token).ConfigureAwait(false);
        return new(batches[^1].End, keyId);
    }
}
