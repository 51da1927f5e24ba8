using System.Diagnostics;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Raft.Observers;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>A quorum's confirmation that all writes before a date have at most this index.</summary>
/// <param name="Index">An index that this member has applied.</param>
/// <param name="Date">When the member asked, in milliseconds since 1970.</param>
/// <param name="Timestamp">The same moment by <see cref="Stopwatch"/>.</param>
internal sealed record Confirmation(long Index, long Date, long Timestamp);

/// <summary>Appends this member's applied entries to one generation of the archive, as pieces.</summary>
internal sealed class ArchiveWriter(ArchiveContext context, long generation, HistoryPosition end, long completeUntil)
{
    private const long BatchBytes = 256 << 10;

    private readonly PieceFile pieces = new(context.Storage);
    private long writtenAt;

    public long Generation => generation;

    /// <summary>The last piece that this writer has stored, or null if it has stored none.</summary>
    public ArchiveFile? LastPiece { get; private set; }

    /// <summary>
    /// Continues the newest generation, or starts the next one if this member cannot. Only a member with a
    /// confirmation may do the latter, because any other may merely be behind. It then returns null.
    /// </summary>
    public static async Task<ArchiveWriter?> OpenAsync(
        ArchiveContext context,
        Confirmation? confirmed,
        CancellationToken token
    )
    {
        ArchiveListing listing = await ArchiveListing.ReadAsync(context.Storage, token).ConfigureAwait(false);
        context.RequireOwner(listing);
        if (
            listing.Current is { } current
            && await FindEndAsync(context, current, token).ConfigureAwait(false) is { } end
        )
        {
            if (confirmed is not null && end.Index > context.Entries.LastIndex)
            {
                // Another member may have archived newer entries since the confirmation.
                _ = await context.Node.ReadIndexAsync(token).ConfigureAwait(false);
            }

            if (context.Entries.Lineage.Contains(end) && context.Entries.ReadAfter(end.Index, 0) is not null)
            {
                return new ArchiveWriter(context, current.Number, end, current.End.Date);
            }
        }

        if (confirmed is null || context.Entries.Lineage.PositionAt(context.Entries.LastIndex) is not { } start)
        {
            return null;
        }

        if (listing.Current is { } last && last.Cluster == start.Cluster)
        {
            context.Log.LogWarning(
                BackupEvents.ArchiveGap,
                "This member cannot continue the archive in {Place} after {Time}, and starts again with a new base. The times in between cannot be restored.",
                context.Storage.Location,
                ArchiveErrors.Text(last.End.Time)
            );
        }

        return new ArchiveWriter(context, (listing.Current?.Number ?? 0) + 1, start, confirmed.Date);
    }

    /// <summary>
    /// Stores all entries that are applied now. It does so without a confirmation too, because a member that has lost
    /// its quorum may have the only copy of the last writes.
    /// </summary>
    public async Task AppendAsync(Confirmation? confirmed, CancellationToken token)
    {
        // The revision is read first, so that the entries up to the index include it.
        long revision = context.Replica.Machine.Revision;
        long last = context.Entries.LastIndex;
        bool isDue =
            confirmed is not null && (LastPiece is null || Stopwatch.GetElapsedTime(writtenAt) >= context.Pace.Idle);
        while (end.Index < last || isDue)
        {
            List<ArchiveBatch> batches = Collect(last, confirmed);
            ArchiveFile piece = context.NewFile(generation) with
            {
                After = end.Index,
                Revision = batches[^1].End.Index >= last ? revision : LastPiece?.Revision ?? 0,
                Last = batches[^1].End.Index,
                Date = batches[^1].CompleteUntil,
            };
            long bytes = await pieces.WriteAsync(piece, batches, context.LoadKeys(), token).ConfigureAwait(false);
            end = batches[^1].End;
            completeUntil = piece.Date;
            LastPiece = piece with { Bytes = bytes };
            _ = context.Written.Writer.TryWrite(LastPiece);
            writtenAt = Stopwatch.GetTimestamp();
            isDue = false;
            context.Entries.KeepAfter(end.Index);
        }
    }

    /// <summary>Returns where a generation ends, or null if it is another cluster's or its end cannot be used.</summary>
    private static async Task<HistoryPosition?> FindEndAsync(
        ArchiveContext context,
        ArchiveGeneration current,
        CancellationToken token
    )
    {
        if (current.Cluster != context.Entries.Lineage.Cluster || current.End.IsBase)
        {
            return null;
        }

        try
        {
            return (
                await PieceFile.ReadAsync(context.Storage, current.End, context.LoadKeys(), token).ConfigureAwait(false)
            )[^1].End;
        }
        catch (RaftException exception) when (exception.Code == RaftErrorCode.Corruption)
        {
            return null;
        }
        catch (RaftException)
        {
            // Encryption may be switched on. But a member that lacks the key must not go on without it, or with another.
            if (
                await BackupFile.IdentifyAsync(context.Storage, current.End.Name, token).ConfigureAwait(false) is
                { KeyId: not null }
            )
            {
                throw;
            }

            return null;
        }
    }

    private List<ArchiveBatch> Collect(long last, Confirmation? confirmed)
    {
        List<ArchiveBatch> batches = [];
        HistoryPosition previous = end;
        long bytes = 0;
        do
        {
            FeedBatch read = context.Entries.ReadAfter(previous.Index, BatchBytes) ?? throw Behind();
            HistoryPosition next = context.Entries.Lineage.PositionAt(previous.Index + read.Entries.Count)
                ?? throw Behind();
            long until = next.Index >= confirmed?.Index ? confirmed.Date : completeUntil;
            batches.Add(new ArchiveBatch(previous, next, read.Hash, until, read.Entries));
            previous = next;
            bytes += read.Bytes;
        } while (previous.Index < last && bytes < PieceFile.FullBytes);

        return batches;
    }

    private static IOException Behind() =>
        new("The member no longer has the next entries. The storage may be too slow for the rate of writes.");
}
