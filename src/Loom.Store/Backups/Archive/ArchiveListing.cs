namespace Loom.Store.Backups;

/// <summary>The files of the archive in one storage, from a single listing.</summary>
internal sealed class ArchiveListing(IEnumerable<ArchiveFile> files)
{
    /// <summary>The generations, oldest first. Their numbers order them, and no date does.</summary>
    public IReadOnlyList<ArchiveGeneration> Generations { get; } =
    [
        .. files
            .GroupBy(file => (file.Generation, file.Cluster))
            .OrderBy(group => group.Key)
            .Select(group => new ArchiveGeneration([.. group])),
    ];

    /// <summary>The newest generation, whose cluster owns the archive. It is null if there is no archive.</summary>
    public ArchiveGeneration? Current => Generations.Count > 0 ? Generations[^1] : null;

    /// <summary>Whether two clusters have started the newest generation at the same moment.</summary>
    public bool IsContested => Generations is [.., var other, var last] && other.Number == last.Number;

    public static ArchiveListing Of(IEnumerable<LoomBackupStorageEntry> entries) =>
        new(entries.Select(entry => ArchiveFile.Parse(entry.Name, entry.SizeBytes)).OfType<ArchiveFile>());

    public static async Task<ArchiveListing> ReadAsync(GuardedStorage storage, CancellationToken token)
    {
        ArchiveListing listing = Of(await storage.ListAsync(token).ConfigureAwait(false));

        // A listing is not atomic. During a merge it may miss both the new piece and the old ones.
        bool hasHole = listing.Current is { Bases: [var first, ..] } current && current.HoleAfter(first) is not null;
        return hasHole ? Of(await storage.ListAsync(token).ConfigureAwait(false)) : listing;
    }

    public ArchiveGeneration? Find(ArchiveFile member) =>
        Generations.FirstOrDefault(one => one.Number == member.Generation && one.Cluster == member.Cluster);

    /// <summary>Returns a sentence with the times that can be restored, for an error message.</summary>
    public string DescribeReach()
    {
        string[] periods =
        [
            .. Generations
                .SelectMany(one => one.Periods())
                .TakeLast(4)
                .Select(period =>
                    $"from {ArchiveErrors.Text(period.From.Time)} until {ArchiveErrors.Text(period.Until.Date > period.From.Date ? period.Until.Time : period.From.Time)}"
                ),
        ];
        return periods.Length == 0
            ? "It has no base, so nothing can be restored."
            : $"It is complete {string.Join(", and ", periods)}.";
    }
}
