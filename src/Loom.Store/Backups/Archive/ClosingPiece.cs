using Loom.Raft.Model;

namespace Loom.Store.Backups;

/// <summary>
/// Archives the last entries of a member that has closed. When all members stop, the writer may go first, and another
/// member may still acknowledge a write. So each member stores what it has applied beyond the last piece that it knows
/// of, without asking anyone. A piece that overlaps another does no harm (rule B1).
/// </summary>
internal static class ClosingPiece
{
    /// <param name="context">The member, whose node has closed.</param>
    /// <param name="known">The newest piece that the member has written or heard of, or null.</param>
    /// <param name="token">Cancels the work.</param>
    public static async Task WriteAsync(ArchiveContext context, ArchiveFile? known, CancellationToken token)
    {
        if (known?.Last >= context.Entries.LastIndex)
        {
            return;
        }

        // A known piece saves the listing, which may take longer than a stop has.
        ArchiveWriter? writer;
        if (known is not null && context.Entries.Lineage.PositionAt(known.Last) is HistoryPosition end)
        {
            writer = new ArchiveWriter(context, known.Generation, end, known.Date);
        }
        else
        {
            ArchiveListing listing = await ArchiveListing.ReadAsync(context.Storage, token).ConfigureAwait(false);
            writer = await new ArchiveOpening(context).OpenAsync(listing, confirmed: null, token).ConfigureAwait(false);
        }

        if (writer is not null)
        {
            await writer.AppendAsync(confirmed: null, token).ConfigureAwait(false);
        }
    }
}
