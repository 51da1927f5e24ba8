using Loom.Raft;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>What a restore would get, with the keys of this member.</summary>
/// <param name="From">The earliest base from which the archive leads to the present, or null if none does.</param>
/// <param name="NewestBase">The base from which a restore of the present would start, or null.</param>
/// <param name="EndsAt">If no base leads to the present, the timestamp of the newest state that can be restored.</param>
internal sealed record ArchiveReach(ArchiveFile? From, ArchiveFile? NewestBase, long? EndsAt)
{
    public static ArchiveReach Unknown { get; } = new(null, null, null);
}

/// <summary>
/// Finds out what the archive can restore and what it has lost, from listings and from the pieces that are read back.
/// One pass of the upkeep at a time uses it. Any thread may read the results.
/// </summary>
internal sealed class ArchiveSurvey(ArchiveContext context)
{
    private readonly GuardedStorage storage = context.Storage;
    private readonly HashSet<ArchiveFile> unreadable = [];
    private readonly HashSet<ArchiveFile> verified = [];

    // The pieces that are encrypted with a key that this member lacks, and the id of that key.
    private readonly Dictionary<ArchiveFile, string> locked = [];
    private Dictionary<ArchiveFile, long> lengths = [];
    private ArchiveFile[] knownBases = [];
    private volatile Loss? vanished;
    private volatile ArchiveReach reach = ArchiveReach.Unknown;

    public ArchiveReach Reach => reach;

    /// <inheritdoc cref="ArchiveStatus.Damage"/>
    public string? Damage { get; private set; }

    /// <summary>Drops what is known of the reach, because another member writes the archive now.</summary>
    public void Forget() => reach = ArchiveReach.Unknown;

    /// <summary>Returns whether a piece is worth reading: it is not known to be damaged, or to need a missing key.</summary>
    public bool IsReadable(ArchiveFile piece) =>
        !unreadable.Contains(piece)
        && (!locked.TryGetValue(piece, out string? key) || context.Keys.Lacking([key]).Length == 0);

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
            Forget();
        }

        return false;
    }

    /// <summary>Lists the files, and notes what can be restored and what is lost.</summary>
    public async Task<ArchiveListing> ExamineAsync(ArchiveFile piece, CancellationToken token)
    {
        ArchiveListing listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
        ArchiveGeneration[] own = [.. listing.Generations.Where(one => one.Cluster == piece.Cluster)];
        ArchiveFile[] bases = [.. own.SelectMany(one => one.Bases)];

        // Another member's retention may have deleted a base, and its estimate of the time may be a little ahead.
        List<ArchiveFile> expired = context.Expired(
            new ArchiveListing(knownBases.Union(bases)),
            context.Pace.DaySeconds / 24
        );
        if (knownBases.Except(bases).Except(expired).FirstOrDefault() is { } gone)
        {
            vanished = new(gone.Name, context.Elapsed);
        }

        NoteLengths([.. own.SelectMany(one => one.Files)]);
        knownBases = bases;

        await context.Keys.NoteBasesAsync(storage, bases, token).ConfigureAwait(false);
        reach = ReachOf(new ArchiveListing(own.SelectMany(one => one.Files).Except(unreadable)), piece);
        string? damage = DescribeDamage(own);
        if (damage is not null && damage != Damage)
        {
            context.Log.LogError(BackupEvents.ArchiveDamaged, "{Damage}", damage);
        }

        Damage = damage;
        return listing;
    }

    /// <summary>Reads back the largest piece that is not verified yet. Merges read only the small ones.</summary>
    public async Task VerifyOneAsync(ArchiveGeneration generation, CancellationToken token)
    {
        if (
            generation.Bases is [.., var start]
            && generation.PiecesAfter(start.Last).Except(verified).Where(IsReadable).MaxBy(one => one.Bytes)
                is { } piece
            && await ReadAsync(piece, token).ConfigureAwait(false) is not null
        )
        {
            verified.Add(piece);
        }
    }

    /// <summary>
    /// Reads a piece. Returns null if its key is missing, or if it is gone. Another writer has then just merged it, or
    /// else the next pass finds a hole.
    /// </summary>
    public async Task<List<ArchiveBatch>?> ReadAsync(ArchiveFile piece, CancellationToken token)
    {
        try
        {
            return await PieceFile.ReadAsync(storage, piece, context.Keys.Load(), token).ConfigureAwait(false);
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
        catch (RaftException)
        {
            (_, string? key) = await BackupFile.IdentifyAsync(storage, piece.Name, token).ConfigureAwait(false);
            if (key is null || context.Keys.Lacking([key]).Length == 0)
            {
                throw;
            }

            locked[piece] = key;
            context.Keys.NotePiece(piece, key);
            return null;
        }
    }

    private ArchiveReach ReachOf(ArchiveListing intact, ArchiveFile piece)
    {
        bool HasKeys(ArchiveFile start) => context.Keys.Lacking(context.Keys.NeededFrom(start)).Length == 0;
        if (intact.Find(piece) is { IsRestorable: true } current && HasKeys(current.Bases[^1]))
        {
            ArchiveFile first = current.Periods().Last().From;
            ArchiveFile from = current
                .Bases.SkipWhile(one => one != first)
                .Reverse()
                .TakeWhile(HasKeys)
                .LastOrDefault(first);
            return new ArchiveReach(from, current.Bases[^1], EndsAt: null);
        }

        ArchiveFile? last = intact.Generations.SelectMany(one => one.Bases).LastOrDefault(context.Keys.Opens);
        if (last is null)
        {
            return new ArchiveReach(null, null, context.TimestampOfStart);
        }

        ArchiveFile end = HasKeys(last) ? intact.Find(last)!.EndFrom(last) : last;
        return new ArchiveReach(null, null, context.TimestampOf(Math.Max(last.Date, end.Date)));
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
        Array.ForEach([.. locked.Keys.Except(listed)], gone => locked.Remove(gone));
        lengths = listed.ToDictionary(file => file with { Bytes = 0 }, file => file.Bytes);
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

    private sealed record Loss(string Name, long Elapsed);
}
