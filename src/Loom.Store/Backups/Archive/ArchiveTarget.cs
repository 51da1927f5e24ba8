namespace Loom.Store.Backups;

/// <summary>The state that a reader wants from an archive. By default, that is the newest one.</summary>
internal sealed record ArchiveTarget
{
    /// <summary>The cluster to which the state must belong, or null for the one that the archive has.</summary>
    public ulong? Cluster { get; init; }

    /// <summary>The time whose state is wanted. That state has no later write.</summary>
    public DateTimeOffset? Time { get; init; }

    /// <summary>The revision that is wanted, in place of a time.</summary>
    public long? Revision { get; init; }

    /// <summary>The file whose last entry is wanted, in place of a time. A recovery has chosen it.</summary>
    public ArchiveFile? Until { get; init; }

    /// <summary>The folder whose disk holds the state while it is read.</summary>
    public string ScratchDirectory { get; init; } = Path.GetTempPath();

    /// <summary>Is told how far the reading has come, or is null.</summary>
    public RestoreProgress? Progress { get; init; }

    public bool IsNewest => Time is null && Revision is null && Until is null;

    /// <summary>Returns the base from which the replay starts.</summary>
    /// <exception cref="LoomException">The archive has no such base.</exception>
    public ArchiveFile FindBase(ArchiveListing listing, string place)
    {
        ArchiveGeneration current = listing.Current ?? throw ArchiveErrors.None(place);
        if (listing.IsContested && Cluster is null)
        {
            throw ArchiveErrors.Contested(place);
        }

        if (Until is { } until)
        {
            return listing.Find(until)?.Bases.LastOrDefault(start => start.Last <= until.Last)
                ?? throw ArchiveErrors.Hole(place, $"no base comes before {until.Name}", listing);
        }

        ArchiveGeneration[] own = [.. listing.Generations.Where(one => Cluster is null || one.Cluster == Cluster)];
        if (own.Length == 0)
        {
            throw ArchiveErrors.OfOtherCluster(place, current.Cluster, Cluster!.Value);
        }

        if (IsNewest)
        {
            return own[^1].Bases is [.., var newest]
                ? newest
                : throw ArchiveErrors.Hole(place, "its newest files have no base", listing);
        }

        ArchiveFile[] bases = [.. own.SelectMany(one => one.Bases)];
        ArchiveFile found = bases.LastOrDefault(IsAtOrAfter) ?? throw NoBase(listing, place);
        bool datesGoBack = bases.TakeWhile(file => file != found).LastOrDefault()?.Time > Time;
        return datesGoBack ? throw ArchiveErrors.Ambiguous(place, found.Revision) : found;
    }

    /// <summary>Returns whether the replay must go on after a piece, as far as its name shows that.</summary>
    public bool LiesAfter(ArchiveFile piece) =>
        !(piece.Time >= Time || piece.Revision >= Revision || piece.Last >= Until?.Last);

    private bool IsAtOrAfter(ArchiveFile start) => start.Time <= Time || start.Revision <= Revision;

    private LoomException NoBase(ArchiveListing listing, string place) =>
        listing.Generations.LastOrDefault(one => one.Bases.Any(IsAtOrAfter)) is { } earlier
            ? ArchiveErrors.BeforeRestore(place, earlier.Cluster)
            : ArchiveErrors.NotReached(place, this, listing);
}
