using Loom.Core.Records;
using Loom.Platform;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Diagnosis;
using Loom.Store.Apply;
using Loom.Store.Inspection;
using Loom.Store.Maintenance;

namespace Loom.Server.Cli.Revert;

/// <summary>Finds out before a delete whether the history or the archive will be able to undo it.</summary>
/// <remarks>
/// A delete frees nothing at first: the values become history, and each key gets a tombstone. So a large delete can be
/// the very reason why the cluster drops that history seconds later.
/// </remarks>
internal static class UndoReach
{
    public const string Flag = "--no-undo";
    public const string FlagHelp = "delete even if neither the history nor an archive could bring the keys back";

    /// <summary>History is dropped in steps of a tenth, so a delete needs this much more room than its own size.</summary>
    private const double Margin = 1.1;

    /// <summary>Throws if a delete of this range could not be undone.</summary>
    /// <returns>The words that its undo needs to read from the archive, or nothing if the history will serve.</returns>
    public static async Task<string> RequireAsync(CommandSession session, KeyRange range)
    {
        MemberReport status;
        string? limit;
        try
        {
            status = await ReportCalls.ReadAsync(session.Client);
            limit = await session.Client.ReadAsync(store =>
                ExceededLimitAsync(store, status, range, session.CancellationToken)
            );
        }
        catch (CommandException failure) when (IsOnlyOfCheck(failure))
        {
            session.Note($"note: it is not known whether this delete can be undone: {failure.Message}");
            return "";
        }

        if (limit is null)
        {
            return "";
        }

        return ArchiveFlags(status, session) is { } flags
            ? $" {flags}"
            : throw CommandException.Failure(
                $"nothing was deleted: this delete could not be undone, because its history would not fit into {limit}, and no archive is up to date",
                $"to delete for good, add {Flag}. To keep a way back, first raise that limit, or save a backup before you add {Flag}: loom backup save FILE"
            );
    }

    /// <summary>Returns the flags with which a revert reads the cluster's archive, or null if none is up to date.</summary>
    /// <remarks>Only root may see the path of a member's key file, so the operator fills that in.</remarks>
    public static string? ArchiveFlags(MemberReport status, CommandSession session)
    {
        bool lacksKey = status.IsArchiveEncrypted && BackupKeyOption.FromEnvironment(session) is null;
        string key = lacksKey ? " --backup-key-file YOUR_KEY_FILE" : "";
        return status.CurrentArchive is { } place ? $"--backup {ShellWord.Of(place)}{key}" : null;
    }

    /// <summary>Returns whether a delete may work although its check has failed, as for a user who may only write.</summary>
    private static bool IsOnlyOfCheck(CommandException failure) =>
        failure.IsUnimplemented
        || failure.Code == LoomError.NameOf(LoomErrorCode.PermissionDenied)
        || failure.Code == LoomError.NameOf(LoomErrorCode.Corruption);

    private static async Task<string?> ExceededLimitAsync(
        LoomClient store,
        MemberReport status,
        KeyRange range,
        CancellationToken token
    )
    {
        RangeQuery count = new(range) { CountOnly = true };
        long keys = (await store.RangeAsync(count, ReadConsistency.Linearizable, token)).TotalCount;
        if (Margin * keys > status.SpareVersions)
        {
            return "the member's memory";
        }

        // Most stores could keep even a delete of all their data. A tombstone is never larger than its record.
        if (keys == 0 || Fits(status, status.LiveBytes, status.LiveBytes))
        {
            return null;
        }

        long values = 0;
        long tombstones = 0;
        await foreach (
            KeyValue pair in Scan.PairsAsync(new Reader(store), new RangeQuery(range) { Limit = 256 }, token)
        )
        {
            values += pair.Value.Length;
            tombstones += RecordSpace.PerRecord + pair.Key.Length;
            if (!Fits(status, values + tombstones, tombstones))
            {
                return "the quota";
            }
        }

        return null;
    }

    /// <summary>Returns whether the cluster would keep the history of a delete, once all older history has given way.</summary>
    private static bool Fits(MemberReport status, long deletedBytes, long tombstoneBytes)
    {
        long history = (long)(Margin * (deletedBytes + tombstoneBytes));
        long used = Math.Max(0, status.LiveBytes - deletedBytes) + history;
        return !new HistoryBudget(status.QuotaBytes, used, history).IsExceeded;
    }
}
