using System.Diagnostics;
using Loom.Raft.Model;
using Loom.Raft.Observers;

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
            LoomBackupKeys? keys = context.Keys.Load();
            long bytes = await pieces.WriteAsync(piece, batches, keys, token).ConfigureAwait(false);
            context.Keys.NotePiece(piece, keys?.Newest.Id);
            end = batches[^1].End;
            completeUntil = piece.Date;
            LastPiece = piece with { Bytes = bytes };
            _ = context.Written.Writer.TryWrite(LastPiece);
            writtenAt = Stopwatch.GetTimestamp();
            isDue = false;
            context.Entries.KeepAfter(end.Index);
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
