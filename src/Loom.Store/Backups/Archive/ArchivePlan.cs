using Loom.Raft.Model;

namespace Loom.Store.Backups;

/// <summary>Decides from the names of the files what to merge and what to delete. It changes nothing itself.</summary>
internal static class ArchivePlan
{
    // Other members look for the writer's last piece, and a new writer reads it.
    private const int UnmergedPieces = 3;
    private const int MaxMergedPieces = 1000;

    /// <summary>
    /// Returns the files that no restore of the retention period needs, oldest first. Those lie before the newest base
    /// that is older than that period. The files of a cluster that this one has not replaced stay (rule B5).
    /// </summary>
    /// <param name="listing">The archive.</param>
    /// <param name="own">The history of this cluster.</param>
    /// <param name="start">The cluster time at which the retention period starts, in seconds.</param>
    public static List<ArchiveFile> Expired(ArchiveListing listing, Lineage own, long start)
    {
        if (
            listing
                .Generations.Where(one => one.Cluster == own.Cluster)
                .SelectMany(one => one.Bases)
                .LastOrDefault(file => file.Elapsed <= start)
            is not { } oldest
        )
        {
            return [];
        }

        // Bases go first, so that an interrupted deletion leaves nothing that looks like a hole.
        return
        [
            .. listing
                .Generations.Where(one => own.IsOrReplaces(one.Cluster))
                .SelectMany(one => one.Files)
                .Where(file => (file.Generation, file.Last).CompareTo((oldest.Generation, oldest.Last)) < 0)
                .OrderBy(file => (!file.IsBase, file.Generation, file.Last)),
        ];
    }

    /// <summary>
    /// Returns the runs of small pieces that should each become one piece. Without merges, a week would have 600,000
    /// files. A piece joins only later ones that are together as large, so each byte is rewritten only a few times.
    /// </summary>
    /// <param name="generation">The generation.</param>
    /// <param name="isReadable">Returns false for a piece that must be left alone. Those around it are still merged.</param>
    public static IEnumerable<ArchiveFile[]> Merges(
        ArchiveGeneration generation,
        Func<ArchiveFile, bool>? isReadable = null
    )
    {
        foreach (List<ArchiveFile> run in Runs(generation, isReadable ?? (_ => true)))
        {
            long rest = run.Sum(piece => piece.Bytes);
            int first = 0;
            while (first < run.Count && 2 * run[first].Bytes > rest)
            {
                rest -= run[first++].Bytes;
            }

            if (run.Count - first > 1)
            {
                yield return [.. run[first..]];
            }
        }
    }

    /// <summary>Returns the last pieces of a run that together have less than an eighth of its bytes.</summary>
    public static ArchiveFile[] SmallEnd(ArchiveFile[] run)
    {
        long room = run.Sum(piece => piece.Bytes) / 8;
        int first = run.Length;
        while (first > 0 && run[first - 1].Bytes < room)
        {
            room -= run[--first].Bytes;
        }

        return run[first..];
    }

    /// <summary>Returns the pieces without entries whose date a later piece has overtaken.</summary>
    public static IEnumerable<ArchiveFile> Overtaken(ArchiveGeneration generation) =>
        generation
            .Files.Where(file => !file.IsBase && file.After == file.Last)
            .Except(generation.Pieces)
            .OrderBy(file => file.Date)
            .SkipLast(1);

    /// <summary>Splits the pieces at each hole, at the size of a full piece, and at each base, for retention.</summary>
    private static IEnumerable<List<ArchiveFile>> Runs(ArchiveGeneration generation, Func<ArchiveFile, bool> isReadable)
    {
        List<ArchiveFile> run = [];
        long bytes = 0;
        int basesPassed = 0;
        foreach (ArchiveFile piece in generation.Pieces.SkipLast(UnmergedPieces).Where(isReadable))
        {
            int basesBefore = basesPassed;
            while (basesPassed < generation.Bases.Count && generation.Bases[basesPassed].Last <= piece.Last)
            {
                basesPassed++;
            }

            if (
                run is [.., var last]
                && (
                    piece.After > last.Last
                    || run.Count == MaxMergedPieces
                    || bytes + piece.Bytes > PieceFile.FullBytes
                    || basesPassed > basesBefore
                )
            )
            {
                yield return run;
                run = [];
                bytes = 0;
            }

            run.Add(piece);
            bytes += piece.Bytes;
        }

        yield return run;
    }
}
