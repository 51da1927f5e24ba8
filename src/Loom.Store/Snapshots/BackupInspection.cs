using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>
/// Verifies a whole backup: the frames of the backup, every record, and that the records add up to the state that the
/// header describes. It holds only one chunk in memory at a time.
/// </summary>
internal static class BackupInspection
{
    /// <summary>
    /// Returns what a whole backup holds. After each chunk, <paramref name="read"/> gets the number of bytes read.
    /// </summary>
    /// <exception cref="RaftException">CannotOpen: a newer version made it. Corruption: it is damaged.</exception>
    public static async Task<InspectedBackup> RunAsync(
        string path,
        Stream source,
        Action<long>? read,
        CancellationToken cancellationToken
    )
    {
        using BackupReader reader = await BackupReader.OpenAsync(source, cancellationToken).ConfigureAwait(false);
        StateIntake intake = new(reader.Header);
        while (await reader.NextAsync().ConfigureAwait(false) is { } chunk)
        {
            intake.Take(chunk);
            read?.Invoke(reader.Position);
        }

        intake.Complete();
        return new(
            Report(path, reader, intake.LostValues),
            reader.Description,
            reader.Header,
            reader.Digest,
            intake.Live
        );
    }

    private static LoomBackupReport Report(string path, BackupReader reader, long lostValues) =>
        new()
        {
            Path = path,
            SizeBytes = reader.Position,
            Hash = Convert.ToHexStringLower(reader.Digest),
            Revision = new Revision(reader.Header.State.Revision),
            CompactRevision = new Revision(reader.Header.State.CompactRevision),
            Epoch = reader.Header.State.Epoch,
            KeyCount = reader.Header.LiveKeys,
            RecordCount = reader.Header.Content.Records,
            LostValueCount = lostValues,
            Index = reader.Description.At.Index,
            Term = reader.Description.At.Term,
            ClusterId = reader.Description.ClusterId,
            Source = reader.Description.Source,
            Configuration = reader.Description.Configuration.Configuration,
        };
}

/// <summary>The result of verifying a whole backup.</summary>
/// <param name="Report">The public description of the backup.</param>
/// <param name="Description">The backup's manifest, which names its cluster and its position in the log.</param>
/// <param name="Header">The header of the state in the backup.</param>
/// <param name="Digest">The SHA-256 of the backup.</param>
/// <param name="Newest">The sums over the current version of each live key. That is the content which is left after a
/// compaction at the backup's revision or later.</param>
internal sealed record InspectedBackup(
    LoomBackupReport Report,
    SnapshotManifest Description,
    StateHeader Header,
    byte[] Digest,
    ContentSums Newest
);
