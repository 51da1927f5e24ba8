using Loom.Raft;
using Loom.Raft.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Backups;

/// <summary>The archive has writes that this cluster lacks, and no operator has given them up (rule B6).</summary>
internal sealed class ArchiveAheadException(string message) : IOException(message);

/// <summary>Decides where a member that becomes the writer goes on: in the newest generation, in the next, or nowhere.</summary>
internal sealed class ArchiveOpening(ArchiveContext context)
{
    /// <summary>
    /// Continues the newest generation, or starts the next one if this member cannot. Only a member with a
    /// confirmation may do the latter, because any other may merely be behind. It then returns null.
    /// </summary>
    /// <exception cref="IOException">This cluster may not write there, or the storage fails.</exception>
    public async Task<ArchiveWriter?> OpenAsync(
        ArchiveListing listing,
        Confirmation? confirmed,
        CancellationToken token
    )
    {
        context.RequireOwner(listing);
        ArchiveGeneration? current = listing.Current;
        if (current is not null && context.Entries.Lineage.IsOrReplaces(current.Cluster))
        {
            ArchiveEnd? end = await TryReadEndAsync(current, current.End, token).ConfigureAwait(false);
            ArchiveEnd? newest =
                current.Newest == current.End
                    ? end
                    : await TryReadEndAsync(current, current.Newest, token).ConfigureAwait(false);
            if (confirmed is not null && current.Newest.Last > context.Entries.LastIndex)
            {
                // Another member may have archived newer entries since the confirmation.
                _ = await context.Node.ReadIndexAsync(token).ConfigureAwait(false);
            }

            bool lacksWrites = Lacks(current, newest);
            if (!lacksWrites && end is not null && CanContinue(current, end))
            {
                context.Keys.NotePiece(current.End, end.KeyId);
                return new ArchiveWriter(context, current.Number, end.Position, current.End.Date);
            }

            if (lacksWrites && confirmed is not null && !IsGivenUp(current))
            {
                throw Ahead(current);
            }
        }

        return confirmed is null ? null : StartNext(current, confirmed);
    }

    /// <summary>Returns the end of a file, or null if the file is damaged, or is given up and cannot be decrypted.</summary>
    private async Task<ArchiveEnd?> TryReadEndAsync(
        ArchiveGeneration current,
        ArchiveFile file,
        CancellationToken token
    )
    {
        LoomBackupKeys? keys = context.Keys.Load();
        try
        {
            return await ArchiveEnd.ReadAsync(context.Storage, file, keys, token).ConfigureAwait(false);
        }
        catch (RaftException exception) when (exception.Code == RaftErrorCode.Corruption || IsGivenUp(current))
        {
            return null;
        }
        catch (RaftException exception)
        {
            // A member that lacks the key must not go on without it, or with another.
            throw new IOException(
                $"{exception.Message} If that key is lost for good, start the archive anew (LoomOptions.IgnoreBackupsOf): add --ignore-backups-of {current.Name}",
                exception
            );
        }
    }

    private bool CanContinue(ArchiveGeneration current, ArchiveEnd end)
    {
        // A reader with keys refuses plain files, so the switch to encryption starts a generation.
        bool isEncrypted = !string.IsNullOrEmpty(context.Replica.Options.BackupKeyFile);
        return current.Cluster == context.Entries.Lineage.Cluster
            && !current.End.IsBase
            && isEncrypted == end.KeyId is not null
            && context.Entries.Lineage.Contains(end.Position)
            && context.Entries.ReadAfter(end.Position.Index, 0) is not null;
    }

    /// <summary>Returns whether a generation has entries that the history of this member does not have.</summary>
    private bool Lacks(ArchiveGeneration current, ArchiveEnd? newest)
    {
        Lineage own = context.Entries.Lineage;
        if (newest is null)
        {
            // Only the name of the file is left. It proves nothing about a cluster whose indexes this one has used again.
            return current.Cluster != own.Cluster || current.Newest.Last > context.Entries.LastIndex;
        }

        bool isTooOldToTell = own.Terms.Count == Lineage.MaxTerms && newest.Position.Term < own.Terms[0].Term;
        return !isTooOldToTell && !own.Contains(newest.Position);
    }

    /// <summary>
    /// Returns whether an operator has said that this cluster may go on without the writes of a generation. The id of
    /// the own cluster does not count, because a flag that was left in place would also give up all later generations.
    /// </summary>
    private bool IsGivenUp(ArchiveGeneration current)
    {
        LoomOptions options = context.Replica.Options;
        return options.IgnoreBackupsOf.Contains(current.Name)
            || (
                current.Cluster != context.Entries.Lineage.Cluster
                && (BackupSettings.Ignores(options, current.Cluster) || context.Notes.HasGivenUp(current.Cluster))
            );
    }

    private ArchiveAheadException Ahead(ArchiveGeneration current)
    {
        Lineage own = context.Entries.Lineage;
        IEnumerable<ulong> since = own.Ancestry.Earlier.Append(own.Cluster).SkipWhile(id => id != current.Cluster);
        string restore = ArchiveErrors.RestoreInsteadAdvice(
            context.Storage.Location,
            since.Distinct(),
            context.Replica.Machine.Revision,
            context.Replica.Machine.Current.Epoch,
            context.Replica.Machine.Current.EraseRevision
        );
        return new ArchiveAheadException(
            $"The archive has writes that this cluster lacks, up to revision {current.Newest.Revision} of {ArchiveErrors.Text(current.Newest.Time)}, so this cluster does not take it over. "
                + $"To get those writes back, and lose what was written here since, {restore}{ArchiveErrors.NewestAdvice(context.Replica.Options)}. "
                + $"To give them up (LoomOptions.IgnoreBackupsOf), restart this member with --ignore-backups-of {current.Name}"
        );
    }

    private ArchiveWriter? StartNext(ArchiveGeneration? last, Confirmation confirmed)
    {
        if (context.Entries.Lineage.PositionAt(context.Entries.LastIndex) is not { } start)
        {
            return null;
        }

        if (last is not null && last.Cluster == start.Cluster)
        {
            context.Log.LogWarning(
                BackupEvents.ArchiveGap,
                "This member cannot continue the archive in {Place} after {Time}, and starts again with a new base. The times in between cannot be restored.",
                context.Storage.Location,
                ArchiveErrors.Text(last.End.Time)
            );
        }

        return new ArchiveWriter(context, (last?.Number ?? 0) + 1, start, confirmed.Date);
    }
}
