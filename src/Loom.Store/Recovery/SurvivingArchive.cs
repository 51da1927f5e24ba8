using System.Text.Json.Serialization;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Snapshots;
using Loom.Store.Backups;

namespace Loom.Administration;

/// <summary>
/// Describes the archive of a lost cluster, which a recovery compares with the surviving data directories (rule B6). A
/// member that was cut off before the others were lost lacks all that they have archived since.
/// </summary>
internal sealed record SurvivingArchive
{
    /// <summary>The folder or the URL.</summary>
    public required string Place { get; init; }

    /// <summary>The name of the machine on which the archive was examined.</summary>
    public required string Machine { get; init; }

    /// <summary>The name of the last file that a replay can reach, or null if the archive has no usable state.</summary>
    public string? LastFile { get; init; }

    /// <summary>The term of the last entry of that file.</summary>
    public long LastTerm { get; init; }

    /// <summary>The index of the last entry of that file.</summary>
    public long LastIndex { get; init; }

    /// <inheritdoc cref="LoomSurvivor.Terms"/>
    public IReadOnlyList<LeaderTerm>? Terms { get; init; }

    /// <summary>The revision up to which the archive has every write. Its last entries may have later ones.</summary>
    public long Revision { get; init; }

    /// <summary>The time until which the archive has every acknowledged write.</summary>
    public DateTimeOffset Until { get; init; }

    /// <summary>Why the archive may hold more than can be read, or null if all of it can.</summary>
    public string? Problem { get; init; }

    /// <summary>The storage, or null if the archive is known only from a report.</summary>
    [JsonIgnore]
    public GuardedStorage? Storage { get; init; }

    public bool HasState => LastFile is not null;

    /// <summary>Finds out how far an archive reaches, from its listing and the files since its last base. It replays nothing.</summary>
    /// <param name="place">The archive, and the key file that decrypts it.</param>
    /// <param name="open">Returns the storage for a place, or throws an <see cref="IOException"/>.</param>
    /// <param name="cluster">The id of the lost cluster.</param>
    /// <param name="token">Cancels the work.</param>
    /// <returns>The description. A failure is reported in its <see cref="Problem"/>, and not thrown.</returns>
    public static async Task<SurvivingArchive> ExamineAsync(
        ArchiveNote place,
        Func<string, LoomBackupStorage> open,
        ulong cluster,
        CancellationToken token
    )
    {
        SurvivingArchive found = new() { Place = place.Place, Machine = Environment.MachineName };
        try
        {
            GuardedStorage storage = new(open(place.Place));
            ArchiveListing listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
            if (listing.Current is not { } current || listing.Generations.All(one => one.Cluster != cluster))
            {
                return found with { Problem = $"It holds no archive of the cluster {cluster:x}." };
            }

            if (current.Cluster != cluster)
            {
                return found with
                {
                    Problem = $"The cluster {current.Cluster:x} has taken it over, and has newer data.",
                };
            }

            LoomBackupKeys? keys = place.KeyFile.Length == 0 ? null : LoomBackupKeys.Load(place.KeyFile);
            return await ReadEndAsync(found with { Storage = storage }, listing, keys, token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or LoomException)
        {
            return found with { Problem = $"It cannot be read: {(e as LoomException)?.Text ?? e.Message}" };
        }
    }

    /// <summary>
    /// Returns whether the archive has an entry that a directory lacks. It holds only committed entries, so a longer
    /// log wins here also against a later term.
    /// </summary>
    public bool IsAheadOf(LoomSurvivor directory) =>
        HasState && (LastIndex > directory.LastIndex || LastTerm > directory.LastTerm);

    /// <summary>
    /// Returns whether the archive and a directory each have committed entries that the other lacks. That happens if a
    /// cluster went on from old copies of its disks. It then uses the same indexes and terms again, but in other processes.
    /// </summary>
    public bool HasForkedFrom(LoomSurvivor directory)
    {
        if (Terms is not [var oldest, ..] || directory.Terms is not [var oldestThere, ..])
        {
            return false;
        }

        Lineage archived = new() { Index = LastIndex, Terms = Terms };
        Lineage other = new() { Index = directory.LastIndex, Terms = directory.Terms };
        if (archived.Position.Term < oldestThere.Term || other.Contains(archived.Position))
        {
            return false;
        }

        // Entries that were never committed may differ in any log. But no term has two leaders in one history.
        bool hasOtherLeader = Terms.Any(own =>
            directory.Terms.Any(one => one.Term == own.Term && one.Process != own.Process)
        );
        return hasOtherLeader
            || (
                other.PositionAt(directory.CommittedIndex) is { } committed
                && committed.Term >= oldest.Term
                && !archived.Contains(committed)
            );
    }

    /// <summary>Returns the terms of a base and of the pieces up to a file, or null if one of them cannot be read.</summary>
    private static async Task<IReadOnlyList<LeaderTerm>?> TryReadTermsAsync(
        GuardedStorage storage,
        ArchiveGeneration generation,
        ArchiveFile last,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        ArchiveFile start = generation.Bases[^1];
        try
        {
            SnapshotManifest head = await BackupFile
                .ReadStartAsync(storage.SourceOf(start.Name), keys, token)
                .ConfigureAwait(false);
            Lineage lineage = RaftRestoration.LineageOf(head);
            foreach (
                ArchiveFile piece in generation
                    .PiecesAfter(start.Last)
                    .Where(one => one.Last > start.Last && one.Last <= last.Last)
            )
            {
                List<ArchiveBatch> batches = await PieceFile
                    .ReadAsync(storage, piece, keys, token)
                    .ConfigureAwait(false);
                lineage = batches.Aggregate(lineage, (before, batch) => before.After(batch.Entries));
            }

            return lineage.Terms;
        }
        catch (RaftException)
        {
            // A replay would stop there, and report the file.
            return null;
        }
    }

    private static async Task<SurvivingArchive> ReadEndAsync(
        SurvivingArchive found,
        ArchiveListing listing,
        LoomBackupKeys? keys,
        CancellationToken token
    )
    {
        ArchiveGeneration current = listing.Current!;
        ArchiveGeneration? usable = listing.Generations.LastOrDefault(one =>
            one.Cluster == current.Cluster && one.Bases.Count > 0
        );
        if (usable is null)
        {
            return found with { Problem = listing.DescribeReach() };
        }

        // A damaged last piece must not hide the ones before it.
        string? problem = null;
        ArchiveFile start = usable.Bases[^1];
        foreach (ArchiveFile file in usable.PiecesAfter(start.Last).Prepend(start).Reverse())
        {
            try
            {
                ArchiveEnd end = await ArchiveEnd.ReadAsync(found.Storage!, file, keys, token).ConfigureAwait(false);
                bool isWhole = usable == current && file.Last >= current.Newest.Last;
                return found with
                {
                    LastFile = file.Name,
                    LastTerm = end.Position.Term,
                    LastIndex = file.Last,
                    Terms = await TryReadTermsAsync(found.Storage!, usable, file, keys, token).ConfigureAwait(false),
                    Revision = Math.Max(start.Revision, file.Revision),
                    Until = file.Time,
                    Problem = isWhole
                        ? null
                        : problem
                            ?? $"It has files up to revision {current.Newest.Revision}, which a replay cannot reach.",
                };
            }
            catch (RaftException exception)
            {
                problem ??= $"{file.Name}: {exception.Message}";
                if (exception.Code != RaftErrorCode.Corruption)
                {
                    break;
                }
            }
        }

        return found with
        {
            Problem = problem,
        };
    }
}
