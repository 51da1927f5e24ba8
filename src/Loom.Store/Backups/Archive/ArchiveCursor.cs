using Loom.Raft;
using Loom.Store.Model;

namespace Loom.Store.Backups;

/// <summary>Reads the batches that follow a base, while a member may still add and merge pieces.</summary>
internal sealed class ArchiveCursor(
    GuardedStorage storage,
    ArchiveListing first,
    ArchiveFile start,
    LoomBackupKeys? keys
)
{
    private const int MaxListings = 4;

    // An empty piece from before the base adds nothing, and may have a key that the base has made unnecessary.
    private Queue<ArchiveFile> pieces = new(
        first
            .Find(start)!
            .PiecesAfter(start.Last)
            .SkipWhile(piece => piece.Last == start.Last && piece.Date <= start.Date)
    );
    private Queue<ArchiveBatch> batches = [];
    private ArchiveFile current = start;
    private long goodUntil = start.Date;
    private long openedBytes;
    private long bytesPerBatch;

    public ArchiveListing Listing { get; private set; } = first;

    /// <summary>The last file of the generation that is being read, when the reading started.</summary>
    public ArchiveFile End { get; } = first.Find(start)!.End;

    public ArchiveFile Start { get; } = start;

    /// <summary>Roughly how many bytes of the pieces have been returned as batches.</summary>
    public long ReadBytes => openedBytes - (batches.Count * bytesPerBatch);

    /// <summary>Returns the size of the pieces that are yet to be read for a target.</summary>
    public long BytesUntil(ArchiveTarget target) =>
        pieces.Take(pieces.TakeWhile(target.LiesAfter).Count() + 1).Sum(piece => piece.Bytes);

    /// <summary>
    /// Returns whether a batch that is yet to come is dated before <paramref name="date"/>. After an outage, many batches
    /// repeat the date <paramref name="present"/> of the last one, which is no step back.
    /// </summary>
    public bool ReturnsBefore(long date, long present) =>
        batches
            .Select(batch => batch.CompleteUntil)
            .Concat(pieces.Select(piece => piece.Date))
            .Any(later => later < date && later != present);

    /// <summary>Returns the error for a fault in the piece that is being read.</summary>
    public LoomException Damaged(string what) => ArchiveErrors.Damaged(storage.PathOf(current.Name), what, goodUntil);

    /// <summary>Returns the next batch, which may repeat earlier entries, or null at the end.</summary>
    /// <exception cref="LoomException">The archive has a hole here, or a piece is damaged.</exception>
    public async Task<ArchiveBatch?> NextAsync(CancellationToken token)
    {
        for (int listings = 1; batches.Count == 0; listings++)
        {
            if (!pieces.TryDequeue(out ArchiveFile? piece))
            {
                return current.Last >= End.Last
                    ? null
                    : throw ArchiveErrors.Hole(
                        storage.Location,
                        $"no piece continues after entry {current.Last}",
                        Listing
                    );
            }

            goodUntil = Math.Max(Start.Date, current.Date);
            try
            {
                batches = new(await PieceFile.ReadAsync(storage, piece, keys, token).ConfigureAwait(false));
                current = piece;
                openedBytes += piece.Bytes;
                bytesPerBatch = piece.Bytes / batches.Count;
            }
            catch (FileNotFoundException) when (listings < MaxListings)
            {
                // The piece has been merged into a larger one since the listing.
                Listing = await ArchiveListing.ReadAsync(storage, token).ConfigureAwait(false);
                pieces = new(Listing.Find(Start)?.PiecesAfter(current.Last) ?? []);
            }
            catch (RaftException exception)
            {
                current = piece;
                throw exception.Code == RaftErrorCode.CannotOpen
                    ? NodeErrors.OfBackup(storage.PathOf(piece.Name), exception)
                    : Damaged(exception.Message);
            }
        }

        return batches.Dequeue();
    }
}
