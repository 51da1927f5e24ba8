using Loom.Raft;
using Loom.Raft.Snapshots;
using Loom.Store.Model;
using Loom.Store.Snapshots;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>
/// The writer's slow work, which runs beside the pieces so that it delays none: it looks for lost files, writes bases,
/// merges small pieces, and deletes what has expired. One pass runs at a time.
/// </summary>
internal sealed class ArchiveUpkeep(ArchiveContext context)
{
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private readonly GuardedStorage storage = context.Storage;
    private readonly HashSet<ArchiveFile> unreadable = [];
    private readonly HashSet<ArchiveFile> verified = [];
    private Dictionary<ArchiveFile, long> lengths = [];
    private ArchiveFile[] knownBases = [];
    private volatile Loss? vanished;
    private (string Name, long EraseRevision) newestBase = ("", 0);

    /// <inheritdoc cref="ArchiveStatus.From"/>
    public ArchiveFile? From { get; private set; }

    /// <inheritdoc cref="ArchiveStatus.Damage"/>
    public string? Damage { get; private set; }

    /// <summary>Runs one pass over the generation to which this member has just added <paramref name="piece"/>.</summary>
    /// <returns>False if the archive has a newer generation, or has lost this one. The writer must then start anew.</returns>
    public async Task<bool> RunAsync(ArchiveFile piece, CancellationToken token)
    {
        ArchiveListing listing = await ExamineAsync(piece, token).ConfigureAwait(false);
        if (listing.Find(piece) is not { } generation || generation != listing.Current)
        {
            return false;
        }

        if (listing.IsContested)
        {
            throw ArchiveErrors.Contested(storage.Location);
        }

        await RemovePartsAsync(piece, token).ConfigureAwait(false);
        if (From is not null)
        {
            // Retention comes first, so that it makes room on a full disk.
            await DeleteAsync(Expired(listing), token).ConfigureAwait(false);
        }

        if (From is null || await IsBaseDueAsync(generation, token).ConfigureAwait(false))
        {
            await WriteBaseAsync(piece.Generation, token).ConfigureAwait(false);
        }

        listing = await ExamineAsync(piece, token).ConfigureAwait(false);
        if (listing.Find(piece) is { } remaining)
        {
            await VerifyOneAsync(remaining, token).ConfigureAwait(false);
            await DeleteAsync(ArchivePlan.Overtaken(remaining), token).ConfigureAwait(false);
            foreach (ArchiveFile[] run in ArchivePlan.Merges(remaining).Where(run => !unreadable.Overlaps(run)))
            {
                await MergeAsync(run, token).ConfigureAwait(false);
            }
        }

        return true;
    }

    /// <summary>
    /// Returns whether a folder still has the writer's last piece. After a share was unmounted or mounted again, the same
    /// path leads to other files, and the next piece would leave a hole.
    /// </summary>
    public async Task<bool> StillHasAsync(ArchiveFile? piece, CancellationToken token)
    {
        if (piece is null || !storage.IsFolder || await storage.ExistsAsync(piece.Name, token).ConfigureAwait(false))
        {
            return true;
        }

        ArchiveListing listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
        if (listing.Find(piece)?.Pieces.Any(merged => merged.Last >= piece.Last) != true)
        {
            vanished = new(piece.Name, context.Elapsed);
            From = null;
        }

        return false;
    }

    private List<ArchiveFile> Expired(ArchiveListing listing, long margin = 0) =>
        ArchivePlan.Expired(
            listing,
            context.Entries.Lineage,
            context.Elapsed + margin - (context.Replica.Options.BackupKeepDays * context.Pace.DaySeconds)
        );

    /// <summary>Lists the files, and notes what can be restored and what is lost.</summary>
    private async Task<ArchiveListing> ExamineAsync(ArchiveFile piece, CancellationToken token)
    {
        ArchiveListing listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
        ArchiveGeneration[] own = [.. listing.Generations.Where(one => one.Cluster == piece.Cluster)];
        ArchiveFile[] bases = [.. own.SelectMany(one => one.Bases)];

        // Another member's retention may have deleted a base, and its estimate of the time may be a little ahead.
        List<ArchiveFile> expired = Expired(new ArchiveListing(knownBases.Union(bases)), context.Pace.DaySeconds / 24);
        if (knownBases.Except(bases).Except(expired).FirstOrDefault() is { } gone)
        {
            vanished = new(gone.Name, context.Elapsed);
        }

        NoteLengths([.. own.SelectMany(one => one.Files)]);
        knownBases = bases;

        ArchiveGeneration? usable = new ArchiveListing(listing.Find(piece)?.Files.Except(unreadable) ?? []).Current;
        From = usable is { IsRestorable: true } ? usable.Periods().Last().From : null;
        string? damage = DescribeDamage(own);
        if (damage is not null && damage != Damage)
        {
            context.Log.LogError(BackupEvents.ArchiveDamaged, "{Damage}", damage);
        }

        Damage = damage;
        return listing;
    }

    /// <summary>Notes the files that no longer have the length with which they were written or last listed.</summary>
    private void NoteLengths(ArchiveFile[] listed)
    {
        while (context.Written.Reader.TryRead(out ArchiveFile? piece))
        {
            lengths[piece with { Bytes = 0 }] = piece.Bytes;
        }

        unreadable.UnionWith(
            listed.Where(file => lengths.GetValueOrDefault(file with { Bytes = 0 }, file.Bytes) != file.Bytes)
        );
        unreadable.IntersectWith(listed);
        verified.IntersectWith(listed);
        lengths = listed.ToDictionary(file => file with { Bytes = 0 }, file => file.Bytes);
    }

    /// <summary>Reads back the largest piece that is not verified yet. Merges read only the small ones.</summary>
    private async Task VerifyOneAsync(ArchiveGeneration generation, CancellationToken token)
    {
        if (
            generation.Bases is [.., var start]
            && generation.PiecesAfter(start.Last).Except(verified).Except(unreadable).MaxBy(one => one.Bytes)
                is { } piece
        )
        {
            _ = await ReadAsync(piece, token).ConfigureAwait(false);
            verified.Add(piece);
        }
    }

    /// <summary>Reads a piece. Returns null if another writer has just merged it, or else the next pass finds a hole.</summary>
    private async Task<List<ArchiveBatch>?> ReadAsync(ArchiveFile piece, CancellationToken token)
    {
        try
        {
            return await PieceFile.ReadAsync(storage, piece, context.LoadKeys(), token).ConfigureAwait(false);
        }
        catch (FileNotFoundException)
        {
            return null;
        }
        catch (RaftException exception) when (exception.Code == RaftErrorCode.Corruption)
        {
            unreadable.Add(piece);
            throw NodeErrors.OfBackup(storage.PathOf(piece.Name), exception);
        }
    }

    private string? DescribeDamage(ArchiveGeneration[] own)
    {
        string place = $"The archive in {storage.Location}";
        if (
            own.Where(one => one.Bases.Count > 0)
                .Select(one => one.HoleAfter(one.Bases[0]))
                .LastOrDefault(file => file is not null) is
            { } before
        )
        {
            return $"{place} has lost the piece after {ArchiveErrors.Text(before.Time)}.";
        }

        if (unreadable.FirstOrDefault() is { } damaged)
        {
            return $"{place} has the damaged file {damaged.Name}.";
        }

        return vanished is var (name, at) && context.Elapsed - at < context.Pace.DaySeconds
            ? $"{place} has lost the file {name}."
            : null;
    }

    /// <summary>
    /// Returns whether a new base should follow: the log has outgrown the last one, or that is a day old, or an erase
    /// has come since. Retention can only delete what lies before a base.
    /// </summary>
    private async Task<bool> IsBaseDueAsync(ArchiveGeneration generation, CancellationToken token)
    {
        ArchiveFile last = generation.Bases[^1];
        long logBytes = generation.Pieces.Where(piece => piece.Last > last.Last).Sum(piece => piece.Bytes);
        if (
            logBytes > Math.Max(last.Bytes, context.Pace.MinLogBytes)
            || (logBytes > 0 && context.Elapsed - last.Elapsed >= context.Pace.DaySeconds)
        )
        {
            return true;
        }

        long erased = context.Replica.Machine.Current.EraseRevision;
        if (erased > 0 && newestBase.Name != last.Name)
        {
            SnapshotManifest start = await BackupFile
                .ReadStartAsync(storage.SourceOf(last.Name), context.LoadKeys(), token)
                .ConfigureAwait(false);
            newestBase = (last.Name, StateHeader.Decode(start.Header.Span).State.EraseRevision);
        }

        return erased > newestBase.EraseRevision;
    }

    private async Task WriteBaseAsync(long generation, CancellationToken token)
    {
        LoomBackupKeys? keys = context.LoadKeys();
        using RaftSnapshot snapshot = await context.Replica.CaptureAsync(token).ConfigureAwait(false);
        ArchiveFile file = context.NewFile(generation) with
        {
            IsBase = true,
            After = snapshot.State.At.Index,
            Last = snapshot.State.At.Index,
            Revision = StateHeader.Decode(snapshot.State.Header.Span).State.Revision,
            Date = context.Date,
        };
        BackupSave save = new(storage, file.Name)
        {
            Keys = keys,
            IsNameUnique = true,
            ExpectedBytes = snapshot.State.EstimatedBytes,
            Fill = target => BackupWriter.CopyAsync(snapshot, target, token),
        };
        LoomBackupReport report = await save.RunAsync(token).ConfigureAwait(false);
        context.Log.LogInformation(
            BackupEvents.BaseWritten,
            "The base {Path} is written and verified: revision {Revision}, {Keys} keys, {Bytes} bytes.",
            report.Path,
            report.Revision.Number,
            report.KeyCount,
            report.SizeBytes
        );
    }

    /// <summary>Replaces a run of pieces by one. The old ones go only after the new one has been read back.</summary>
    private async Task MergeAsync(ArchiveFile[] run, CancellationToken token)
    {
        LoomBackupKeys? keys = context.LoadKeys();
        List<ArchiveBatch> batches = [];
        foreach (ArchiveFile piece in run)
        {
            if (await ReadAsync(piece, token).ConfigureAwait(false) is not { } read)
            {
                return;
            }

            batches.AddRange(read);
        }

        ArchiveFile merged = run[^1] with { After = run[0].After, Writer = context.Node.Status.MemberId.Value };
        if (merged.After == run[^1].After)
        {
            // The new piece could have the name of the last one, and no file is ever replaced.
            return;
        }

        bool isStored = false;
        try
        {
            long bytes = await new PieceFile(storage).WriteAsync(merged, batches, keys, token).ConfigureAwait(false);
            _ = await PieceFile.ReadAsync(storage, merged with { Bytes = bytes }, keys, token).ConfigureAwait(false);
            isStored = true;
        }
        finally
        {
            if (!isStored)
            {
                _ = await storage.TryCleanUpAsync(merged.Name).ConfigureAwait(false);
            }
        }

        await DeleteAsync(run.Where(piece => piece.Name != merged.Name), token).ConfigureAwait(false);
    }

    /// <summary>Deletes the temporary files that killed members have left. A base of this member is never under way here.</summary>
    private async Task RemovePartsAsync(ArchiveFile own, CancellationToken token)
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
                && ((file.IsBase && file.Writer == own.Writer) || own.Time - file.Time > AbandonedAfter)
            )
            {
                _ = await storage.TryCleanUpAsync(name).ConfigureAwait(false);
            }
        }
    }

    private async Task DeleteAsync(IEnumerable<ArchiveFile> files, CancellationToken token)
    {
        foreach (ArchiveFile file in files)
        {
            await storage.DeleteAsync(file.Name, token).ConfigureAwait(false);
        }
    }

    private sealed record Loss(string Name, long Elapsed);
}
