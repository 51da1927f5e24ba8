namespace Loom.Store.Backups;

/// <summary>
/// The files that continue one log without a gap. A member starts the next generation when it cannot continue the
/// newest one: after a restore, or when it no longer has the entries. So within a generation, whatever is missing has
/// been lost by the storage (rule B2).
/// </summary>
internal sealed class ArchiveGeneration(IReadOnlyList<ArchiveFile> files)
{
    public IReadOnlyList<ArchiveFile> Files => files;

    public long Number => files[0].Generation;

    public ulong Cluster => files[0].Cluster;

    /// <summary>The bases, oldest first.</summary>
    public IReadOnlyList<ArchiveFile> Bases { get; } =
    [.. files.Where(file => file.IsBase).OrderBy(file => (file.Last, file.Date))];

    /// <summary>
    /// The pieces that a reader needs, in the order of the log. They may overlap. A piece that adds nothing is left
    /// out: a merge, or two members that write for a moment, leave such pieces.
    /// </summary>
    public IReadOnlyList<ArchiveFile> Pieces { get; } = InOrder(files);

    /// <summary>The last piece, or the last base if there is no piece.</summary>
    public ArchiveFile End => Pieces.Count > 0 ? Pieces[^1] : Bases[^1];

    /// <summary>The file with the latest entry. That is <see cref="End"/>, unless a base is a moment ahead of it.</summary>
    public ArchiveFile Newest => Bases is [.., var last] && last.Last > End.Last ? last : End;

    /// <summary>The part of its files' names that identifies this generation, with which an operator gives it up.</summary>
    public string Name => FormattableString.Invariant($"g{Number:d4}-{Cluster:x}");

    /// <summary>Whether a base and the pieces after it lead to the end without a hole.</summary>
    public bool IsRestorable => Bases.Count > 0 && HoleAfter(Bases[^1]) is null;

    /// <summary>Returns the pieces that continue a file, up to the first hole.</summary>
    public IEnumerable<ArchiveFile> PiecesAfter(long index)
    {
        foreach (ArchiveFile piece in Pieces)
        {
            if (piece.After > index)
            {
                yield break;
            }

            if (piece.Last > index || piece.After == index)
            {
                index = piece.Last;
                yield return piece;
            }
        }
    }

    /// <summary>Returns the last file before the first hole after a base, or null if there is no hole.</summary>
    public ArchiveFile? HoleAfter(ArchiveFile start) =>
        EndFrom(start) is var reached && reached.Last < End.Last ? reached : null;

    /// <summary>Returns the periods that can be restored, oldest first. Without a hole there is at most one.</summary>
    public IEnumerable<(ArchiveFile From, ArchiveFile Until)> Periods()
    {
        ArchiveFile? until = null;
        foreach (ArchiveFile start in Bases)
        {
            // A base may be a moment ahead of the last piece, which is no hole.
            if (until is null || (start.Last > until.Last && until.Last < End.Last))
            {
                until = EndFrom(start);
                yield return (start, until);
            }
        }
    }

    /// <summary>Returns the last file that a replay from a base reaches.</summary>
    public ArchiveFile EndFrom(ArchiveFile start) => PiecesAfter(start.Last).LastOrDefault(start);

    private static List<ArchiveFile> InOrder(IEnumerable<ArchiveFile> all)
    {
        List<ArchiveFile> needed = [];
        IEnumerable<ArchiveFile> sorted = all.Where(file => !file.IsBase)
            .OrderBy(file => (file.After, HasEntries: file.Last > file.After, -file.Last, -file.Date, file.Writer));
        foreach (ArchiveFile piece in sorted)
        {
            if (needed is not [.., var last] || (piece.Last, piece.Date).CompareTo((last.Last, last.Date)) > 0)
            {
                needed.Add(piece);
            }
        }

        return needed;
    }
}
