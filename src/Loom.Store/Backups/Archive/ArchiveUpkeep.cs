using System.Runtime.ExceptionServices;

namespace Loom.Store.Backups;

/// <summary>
/// The writer's slow work, which runs beside the pieces so that it delays none: it looks for lost files, deletes what
/// has expired, starts bases, and merges small pieces. One pass runs at a time. A part that fails keeps no other from
/// running, except that all need the listing.
/// </summary>
internal sealed class ArchiveUpkeep
{
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private readonly ArchiveContext context;
    private readonly GuardedStorage storage;
    private readonly ArchiveSurvey survey;
    private readonly BaseWriter bases;
    private readonly UpkeepPart listing;
    private readonly UpkeepPart cleanup;
    private readonly UpkeepPart retention;
    private readonly UpkeepPart baseCheck;
    private readonly UpkeepPart verification;
    private readonly UpkeepPart merges;
    private readonly UpkeepPart count;
    private readonly UpkeepPart[] parts;

    /// <param name="context">The member.</param>
    /// <param name="survey">Keeps what the passes find.</param>
    /// <param name="report">Logs and counts a failure.</param>
    /// <param name="baseWritten">Is called when a new base is complete, which only the next pass notices.</param>
    public ArchiveUpkeep(ArchiveContext context, ArchiveSurvey survey, Action<string> report, Action baseWritten)
    {
        this.context = context;
        this.survey = survey;
        storage = context.Storage;
        UpkeepPart baseUpload = new("Writing a base", report);
        bases = new BaseWriter(context, baseUpload, baseWritten);
        listing = new("Examining the archive", report);
        cleanup = new("Removing unfinished uploads", report);
        retention = new("Deleting expired files", report);
        baseCheck = new("Reading the newest base", report);
        verification = new("Reading a piece back", report);
        merges = new("Merging small pieces", report);
        count = new("Limiting the number of files", report);
        parts = [listing, baseUpload, baseCheck, merges, retention, verification, cleanup, count];
    }

    /// <summary>The failures of all parts, or null if all work.</summary>
    public string? Problem =>
        parts.Select(part => part.Problem).OfType<string>().ToArray() is [_, ..] all ? string.Join(' ', all) : null;

    /// <inheritdoc cref="BaseWriter.Running"/>
    public Task RunningBase => bases.Running;

    /// <summary>Runs one pass over the generation to which this member has just added <paramref name="piece"/>.</summary>
    /// <returns>False if the archive has a newer generation, or has lost this one. The writer must then start anew.</returns>
    public async Task<bool> RunAsync(ArchiveFile piece, CancellationToken token)
    {
        Task RunAsync(UpkeepPart part, Func<Task> work) => part.RunAsync(work, context.Pace.Patience, token);

        // A base that ends during the listing may be missing from it, and must not be written twice.
        bool isBaseRunning = !bases.Running.IsCompleted;
        ArchiveListing? files = null;
        await RunAsync(listing, async () => files = await ListAsync(piece, token).ConfigureAwait(false))
            .ConfigureAwait(false);
        if (files is null)
        {
            return true;
        }

        if (files.Find(piece) is not { } generation || generation != files.Current)
        {
            return false;
        }

        // What deletes comes before the base, so that it makes room on a full disk.
        ArchiveReach reach = survey.Reach;
        await RunAsync(cleanup, () => RemovePartsAsync(piece, isBaseRunning, token)).ConfigureAwait(false);
        List<ArchiveFile> expired = reach.From is null ? [] : context.Expired(files);
        await RunAsync(retention, () => DeleteAsync(expired, retention, token)).ConfigureAwait(false);
        if (!isBaseRunning)
        {
            await RunAsync(baseCheck, () => bases.StartIfDueAsync(generation, reach, token)).ConfigureAwait(false);
        }

        ArchiveGeneration remaining = new([.. generation.Files.Except(expired)]);
        await RunAsync(verification, () => survey.VerifyOneAsync(remaining, token)).ConfigureAwait(false);
        await RunAsync(merges, () => MergeAllAsync(remaining, token)).ConfigureAwait(false);
        await RunAsync(count, () => RequireRoomAsync(files)).ConfigureAwait(false);
        return true;
    }

    /// <summary>Fails at half of the files that a listing takes, because beyond that limit nothing can be restored.</summary>
    private Task RequireRoomAsync(ArchiveListing files) =>
        files.Generations.Sum(one => one.Files.Count) is var found && found <= context.Pace.ManyFiles
            ? Task.CompletedTask
            : throw new IOException(
                $"The archive has {found} files, and a restore reads at most a million. Lower --backup-keep-days (LoomOptions.BackupKeepDays)."
            );

    private async Task<ArchiveListing> ListAsync(ArchiveFile piece, CancellationToken token)
    {
        ArchiveListing files = await survey.ExamineAsync(piece, token).ConfigureAwait(false);
        return files.IsContested && files.Find(piece) == files.Current
            ? throw ArchiveErrors.Contested(storage.Location)
            : files;
    }

    /// <summary>
    /// Merges what it can, and then throws the first failure. A large merge may find no room while small ones do, and
    /// without those the archive would grow by a file each second.
    /// </summary>
    private async Task MergeAllAsync(ArchiveGeneration generation, CancellationToken token)
    {
        ExceptionDispatchInfo? failure = null;
        foreach (ArchiveFile[] run in ArchivePlan.Merges(generation, survey.IsReadable).ToList())
        {
            ArchiveFile[]? replaced = null;
            for (ArchiveFile[] part = run; replaced is null && part.Length > 1; part = ArchivePlan.SmallEnd(part))
            {
                await TryAsync(async () => replaced = await MergeAsync(part, token).ConfigureAwait(false))
                    .ConfigureAwait(false);
            }

            await TryAsync(() => DeleteAsync(replaced ?? [], merges, token)).ConfigureAwait(false);
        }

        await TryAsync(() => DeleteAsync(ArchivePlan.Overtaken(generation), merges, token)).ConfigureAwait(false);
        failure?.Throw();

        async Task TryAsync(Func<Task> step)
        {
            try
            {
                await step().ConfigureAwait(false);
            }
            catch (Exception exception) when (!token.IsCancellationRequested)
            {
                failure ??= ExceptionDispatchInfo.Capture(exception);
            }
        }
    }

    /// <summary>Writes a run of pieces as one, and reads that back. Returns the pieces that it makes needless.</summary>
    private async Task<ArchiveFile[]> MergeAsync(ArchiveFile[] run, CancellationToken token)
    {
        LoomBackupKeys? keys = context.Keys.Load();
        List<ArchiveBatch> batches = [];
        bool isWhole = true;
        foreach (ArchiveFile piece in run)
        {
            // The reading goes on after a piece whose key is missing, so that the next pass leaves all of those out.
            List<ArchiveBatch>? read = await survey.ReadAsync(piece, token).ConfigureAwait(false);
            merges.Allow(context.Pace.Patience);
            isWhole &= read is not null;
            batches.AddRange(read ?? []);
        }

        if (!isWhole)
        {
            return [];
        }

        ArchiveFile merged = run[^1] with { After = run[0].After, Writer = context.Node.Status.MemberId.Value };
        if (merged.After == run[^1].After)
        {
            // The new piece could have the name of the last one, and no file is ever replaced.
            return [];
        }

        bool isStored = false;
        try
        {
            long bytes = await new PieceFile(storage).WriteAsync(merged, batches, keys, token).ConfigureAwait(false);
            _ = await PieceFile.ReadAsync(storage, merged with { Bytes = bytes }, keys, token).ConfigureAwait(false);
            context.Keys.NotePiece(merged, keys?.Newest.Id);
            isStored = true;
        }
        finally
        {
            if (!isStored)
            {
                _ = await storage.TryCleanUpAsync(merged.Name).ConfigureAwait(false);
            }
        }

        return [.. run.Where(piece => piece.Name != merged.Name)];
    }

    /// <summary>Deletes the temporary files that killed members have left.</summary>
    private async Task RemovePartsAsync(ArchiveFile own, bool isBaseRunning, CancellationToken token)
    {
        const string Suffix = LoomBackupStorage.TemporarySuffix;
        List<LoomBackupStorageEntry> files = await storage.ListAsync(token).ConfigureAwait(false);
        List<string> uploads = await storage.ListUnfinishedUploadsAsync(token).ConfigureAwait(false);
        foreach (
            string name in files
                .Select(file => file.Name)
                .Union(uploads)
                .Where(name => name.EndsWith(Suffix, StringComparison.Ordinal))
        )
        {
            if (
                ArchiveFile.Parse(name[..^Suffix.Length]) is { } file
                && context.Entries.Lineage.IsOrReplaces(file.Cluster)
                && (file.IsBase && file.Writer == own.Writer ? !isBaseRunning : own.Time - file.Time > AbandonedAfter)
            )
            {
                _ = await storage.TryCleanUpAsync(name).ConfigureAwait(false);
            }
        }
    }

    private async Task DeleteAsync(IEnumerable<ArchiveFile> files, UpkeepPart part, CancellationToken token)
    {
        foreach (ArchiveFile file in files)
        {
            await storage.DeleteAsync(file.Name, token).ConfigureAwait(false);
            part.Allow(context.Pace.Patience);
        }
    }
}
