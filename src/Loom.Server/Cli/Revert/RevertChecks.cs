using Loom.Platform;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Inspection;
using Loom.Store.Maintenance;

namespace Loom.Server.Cli.Revert;

/// <summary>The reasons for which <c>loom revert</c> refuses before its first write.</summary>
internal static class RevertChecks
{
    public static CommandException NoStart() =>
        CommandException.Usage(
            "a revert needs the state to go back to",
            "add --at with a time before the mistake, such as --at -1h. loom history KEY shows when a key has changed"
        );

    public static CommandException EndsBeforeStart() =>
        CommandException.Usage(
            "the state to go back to comes after the end of the mistake, and nothing was changed",
            "name an earlier time or revision"
        );

    /// <summary>Throws if the operator's words name no key, as after a typing error, or several records.</summary>
    public static async Task RequireClearNameAsync(
        CommandSession session,
        RevertScope scope,
        Mistake mistake,
        string words
    )
    {
        if (scope.Ranges.Length > 1 && mistake.Keys.Count(key => scope.Names(key.Key)) is > 1 and int count)
        {
            throw CommandException.Usage(
                $"{words} can mean {count} records, and nothing was changed",
                "write the key as loom map records shows it"
            );
        }

        foreach (KeyRange range in scope.Ranges)
        {
            RangeQuery query = new(range) { CountOnly = true };
            if (mistake.Keys.Count > 0 || (await session.Client.RangeAsync(query)).TotalCount > 0)
            {
                return;
            }
        }

        throw new CommandException(
            ExitCode.NotFound,
            $"nothing was changed: {words} names no key that exists now, or that has changed in that time",
            "for all keys that begin so, add --prefix. For a map, add --map. loom map list shows the maps"
        );
    }

    /// <summary>Throws if whole transactions cannot simply go back, and the operator has not said what to do then.</summary>
    public static void RequireChoices(RevertScope scope, RevertPlan plan)
    {
        if (
            scope.Outside == RevertChoice.NotMade
            && Array.FindAll(plan.Keys, plan.IsOutside) is [var first, ..] outside
        )
        {
            throw CommandException.Failure(
                $"nothing was changed: the same transactions have written {outside.Length} keys outside of what you have named, such as {DataWriter.Printable(first.Key)}",
                "add --outside revert to take back the whole transactions, or --outside keep to take back only the named keys"
            );
        }

        if (scope.Later == RevertChoice.NotMade && plan.Count(RevertAction.WrittenLater) is > 0 and int later)
        {
            throw CommandException.Failure(
                $"nothing was changed: later transactions have written {later} keys of the mistake, and may have built on it",
                "add --later revert to undo those transactions too, or --later keep to keep them and the wrong transactions that they have built on. If the keys do not depend on each other, --later keep --split keeps only the keys that were written again. --dry-run --list shows each plan"
            );
        }

        if (plan.Groups.Find(group => !RevertPlan.FitsOneTransaction(group)) is { } large)
        {
            throw CommandException.Failure(
                $"nothing was changed: the wrong transactions tie {large.Length} keys together, which are too many or too large for one transaction",
                "stop the applications that use these keys, and add --split to revert them in steps"
            );
        }
    }

    /// <summary>Throws if the plan would break a foreign key or a required column of a table of EF Core.</summary>
    /// <param name="plan">The plan.</param>
    /// <param name="rest">The words of a command line that say which state to go back to, and where to find it.</param>
    public static void RequireRulesOfTables(RevertPlan plan, string rest)
    {
        if (plan.Tables.FirstFault is (string text, string database))
        {
            throw CommandException.Failure(
                $"nothing was changed: the revert would break the rules of tables in {plan.Tables.Faults} places. It would leave {text}",
                $"correct such rows through the application first, or revert more. This command takes all rows of the database back, and so also undoes the right writes since then: loom revert {ShellWord.Of(database)} --prefix {rest}"
            );
        }
    }

    /// <summary>Throws if an application has added a reference to a row while the revert has deleted that.</summary>
    public static async Task RequireNoNewOrphanAsync(CommandSession session, RevertPlan plan)
    {
        if (
            plan.Tables.RemovesParents
            && await session.Client.ReadAsync(_ => plan.Tables.FindNewOrphanAsync()) is { } orphan
        )
        {
            throw new CommandException(
                ExitCode.CompareFailed,
                $"an application has written during the revert, which has left {orphan}",
                "undo the revert, or correct such rows through the application"
            );
        }
    }

    /// <summary>Throws if the store is too near its quota for writes that add <paramref name="addedBytes"/>.</summary>
    /// <remarks>
    /// Those writes would push out the history that the revert needs. If it were then interrupted, the remaining keys
    /// would be lost for good. We require room for twice the bytes, because history is dropped before the quota is
    /// full.
    /// </remarks>
    public static void RequireRoom(MemberReport status, long addedBytes)
    {
        long needed = 2 * addedBytes;
        if (addedBytes > 0 && status.QuotaBytes > 0 && status.SizeInUseBytes + needed > status.QuotaBytes)
        {
            long mebibytes = ((status.QuotaBytes + needed) >> 20) + 1;
            throw CommandException.Failure(
                "nothing was changed: the revert's writes may push the history that it needs out of the quota",
                $"run it again after: loom config set quota {mebibytes}MiB. Or add --backup with the place of the cluster's archive"
            );
        }
    }

    /// <summary>
    /// Throws if a state is older than the last <c>loom erase</c>. It would still have the erased values, such as the
    /// data of a customer who has asked to be forgotten.
    /// </summary>
    public static async Task RequireNoEraseAsync(CommandSession session, long revision)
    {
        RangeResult read;
        try
        {
            read = await session.Client.RangeAsync(new RangeQuery(KeyRange.Single(EraseTarget.DateKey)));
        }
        catch (CommandException refusal) when (refusal.Code == LoomError.NameOf(LoomErrorCode.PermissionDenied))
        {
            throw CommandException.Failure(
                "nothing was changed: this user may not see whether values were erased after the backup",
                "run the command as root, or add --with-erased"
            );
        }

        if (read.KeyValues is [var erase] && erase.ModRevision.Number > revision)
        {
            throw CommandException.Failure(
                $"nothing was changed: that state is older than the erase of {DataWriter.Printable(erase.Value)}, so it may bring erased values back",
                "go back to a later state. Or add --with-erased, and then delete those values and run loom erase again"
            );
        }
    }
}
