using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.Mvcc;
using Loom.Store.State;

namespace Loom.Store.Snapshots;

/// <summary>
/// Reads an archive to its end and checks everything of it: the archive itself, every record, and that all
/// together are the state that its header names. One chunk in memory at a time.
/// </summary>
internal static class BackupInspection
{
    /// <summary>Returns what a whole archive holds. After each chunk, <paramref name="read"/> gets the number of bytes read.</summary>
    /// <exception cref="RaftException">CannotOpen: of a newer version. Corruption: damaged.</exception>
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

/// <summary>What was found in a whole archive.</summary>
/// <param name="Report">For people.</param>
/// <param name="Description">What it says of itself.</param>
/// <param name="Header">And of its state.</param>
/// <param name="Digest">Its hash.</param>
/// <param name="Newest">Sums over the newest version of each live key: what is left of it by a compaction at its newest
/// revision or later.</param>
internal sealed record InspectedBackup(
    LoomBackupReport Report,
    SnapshotManifest Description,
    StateHeader Header,
    byte[] Digest,
    ContentSums Newest
);
