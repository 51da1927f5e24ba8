using System.CommandLine;
using Loom.AspNetCore.Records;
using Loom.Platform;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Data;
using Loom.Server.Errors;
using Loom.Store.Maintenance;
using Loom.Store.Model;
using Maintenance = Loom.Client.Protos.Etcd.Maintenance;
using StatusResponse = Loom.Client.Protos.Etcd.StatusResponse;

namespace Loom.Server.Cli.Revert;

/// <summary>
/// Runs <c>loom revert</c>, which brings keys back to an earlier state with ordinary writes (decision 0097). So
/// watches, indexes, rights and the audit feed treat it like any other change, and a revert can itself be reverted.
/// </summary>
/// <remarks>
/// <see cref="RevertPlan"/> first finds the writes. This class shows them, makes its safety checks, and asks the
/// operator. Then <see cref="RevertRun"/> applies them.
/// </remarks>
internal sealed class RevertCommand
{
    private readonly Command command = new(
        "revert",
        "Bring a key, a range or a map back to an earlier state; it shows the changes first"
    );
    private readonly RangeArguments range = new();
    private readonly MomentOptions good = new("--at", "--rev", "the {0} to go back to, before the mistake");
    private readonly MomentOptions bad = new("--until", "--until-rev", "keep what was written after this {0} [now]");
    private readonly CommandLineOptions common;
    private readonly Option<bool> isMap;
    private readonly Option<string?> backup;
    private readonly BackupKeyOption backupKey;
    private readonly Option<bool> withErased;
    private readonly Option<string?> numbers;
    private readonly Option<bool> dryRun;
    private readonly Option<bool> yes;

    private RevertCommand(CommandLineOptions common)
    {
        this.common = common;
        range.AddTo(command);
        isMap = command.Flag("--map", "KEY is the name of a map, and END is the key of one of its records");
        command.AddOptions([.. good.Both, .. bad.Both]);
        backup = command.Option<string?>(
            "--backup",
            "take the earlier state from this file or s3:// URL, and not from the history",
            helpName: "file"
        );
        backupKey = new BackupKeyOption(command);
        withErased = command.Flag("--with-erased", "use a backup that is older than the last loom erase");
        numbers = command.Option<string?>(
            "--numbers",
            "what to do with a number that would go down, such as a counter of ids"
        );
        numbers.AcceptOnlyFromAmong("keep", "revert");
        dryRun = command.Flag("--dry-run", "only show the changes");
        yes = command.Flag("--yes", "do not ask");
    }

    public static Command Create(CommandLineOptions common)
    {
        RevertCommand revert = new(common);
        return common.SetAction(revert.command, revert.RunOrExplainAsync);
    }

    /// <summary>
    /// Returns the command line that undoes what has happened to a range between two revisions, and nothing later.
    /// </summary>
    public static string LineFor(string range, long before, long after) =>
        $"loom revert {range} --rev {before} --until-rev {after}";

    private async Task<int> RunOrExplainAsync(ParseResult parsed, CommandSession session)
    {
        try
        {
            return await RunAsync(parsed, session);
        }
        catch (CommandException gone) when (gone.Code == LoomError.NameOf(LoomErrorCode.Compacted))
        {
            throw new CommandException(
                gone.ExitCode,
                gone.Message,
                "an older state is only in a backup: use --backup FILE in place of the time or revision. loom events shows whether the history has given way to the quota or to memory",
                gone.Code
            );
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, CommandSession session)
    {
        string words = range.Words(parsed) + (parsed.GetValue(isMap) ? " --map" : "");
        CancellationToken token = session.CancellationToken;
        await using OpenedBackup? opened = parsed.GetValue(backup) is { } name
            ? await OpenedBackup.OpenAsync(name, backupKey.Path(parsed, session), session)
            : null;

        // Turn retries on, so that a change of leader does not leave a revert half done.
        LoomClient store = await session.Client.KeepTryingAsync(token);
        StoreAt past = await session.Client.ReadAsync(_ => PastAsync(parsed, opened?.Store, store, token));
        StoreAt now = new(store, (await session.Client.ReadBarrierAsync()).Number, token);
        StoreAt until = now with
        {
            Revision = Math.Min(now.Revision, await bad.ReadAsync(parsed, session) ?? now.Revision),
        };
        if (opened is null && until.Revision < past.Revision)
        {
            throw CommandException.Usage(
                $"the revision {past.Revision} to go back to comes after the end of the mistake, {until.Revision}",
                "name an earlier time or revision"
            );
        }

        KeyRange keys = parsed.GetValue(isMap)
            ? await RecordsAsync(parsed, session, [past, until, now])
            : range.Read(parsed);
        using RevertPlan plan = new(past, until, now) { KeepsNumbers = parsed.GetValue(numbers) == "keep" };
        await LocalFiles.RunAsync(() =>
            session.Client.ReadAsync(async _ =>
            {
                await plan.AddAsync(keys);
                return plan;
            })
        );
        if (!plan.HasSeenKeys)
        {
            throw new CommandException(
                ExitCode.NotFound,
                $"nothing was changed: {words} names no key, neither now nor at revision {past.Revision}",
                "for all keys that begin so, add --prefix. For a map, add --map. loom map list shows the maps"
            );
        }

        await ShowAsync(session, plan, past, keepsLaterWrites: until != now);
        long undoFrom = now.Revision;
        RevertRun run = new(store, session.Progress, token);
        if (plan.Writes.Count > 0 && !parsed.GetValue(dryRun))
        {
            RequireChoice(parsed, plan, keys);
            if (opened is not null && !parsed.GetValue(withErased))
            {
                await RequireNoEraseAsync(session, opened.Store, store);
            }

            if (opened is null && RevertRun.TakesSteps(plan.Writes))
            {
                await RequireRoomAsync(session, plan.Writes.AddedBytes);
            }

            RequireConsent(parsed, session, plan.Writes.Count);

            // The undo must not cover what others have written while the operator read the plan.
            undoFrom = (await session.Client.ReadBarrierAsync()).Number;
            await ApplyAsync(session, run, plan);
        }

        return Report(
            session,
            plan,
            run,
            past.Revision,
            run.Written == 0
                ? null
                : LineFor(words, undoFrom, run.LastRevision)
                    + (plan.LoweredNumber is null ? "" : " --numbers revert")
                    + common.ConnectionWords(parsed)
        );
    }

    /// <summary>
    /// Returns the range that <c>loom revert --map</c> acts on: all records of the map, or the one record that the user
    /// has named. That record is looked up before the mistake, after it and now, because it may exist at only one of
    /// these points.
    /// </summary>
    private async Task<KeyRange> RecordsAsync(ParseResult parsed, CommandSession session, StoreAt[] points)
    {
        if (range.IsOpen(parsed))
        {
            throw CommandException.Usage("--map goes with a name, and not with a range", "leave one out");
        }

        (string name, string? record) = range.Arguments(parsed);
        MapKeys map = new(name);
        if (record is null)
        {
            return map.Records;
        }

        KeyRange[] readings = [.. RecordKeyText.Readings(record).Select(id => KeyRange.Single(map.Record(id)))];
        HashSet<int> existing = [];
        foreach (StoreAt point in points)
        {
            KeyValue?[] found = await session.Client.ReadAsync(_ => point.FirstKeysAsync(readings));
            existing.UnionWith(Enumerable.Range(0, found.Length).Where(at => found[at] is not null));
        }

        return existing.Count <= 1
            ? readings[existing.FirstOrDefault()]
            : throw CommandException.Usage(
                $"the key {record} can mean {existing.Count} records of the map {name}, and nothing was changed",
                $"write it as loom map records {ShellWord.Of(name)} shows it"
            );
    }

    private async Task<StoreAt> PastAsync(
        ParseResult parsed,
        LoomStore? ofBackup,
        ILoomStore cluster,
        CancellationToken token
    )
    {
        ILoomStore source = ofBackup ?? cluster;
        long? revision = await good.ReadAsync(parsed, source, token);
        revision ??= ofBackup is null
            ? throw CommandException.Usage(
                "a revert needs the state to go back to",
                "add --at with a time before the mistake, such as --at -1h. loom history KEY shows when a key has changed"
            )
            : (await ofBackup.ReadBarrierAsync(token)).Number;
        return new StoreAt(source, revision.Value, token);
    }

    private static async Task ShowAsync(CommandSession session, RevertPlan plan, StoreAt past, bool keepsLaterWrites)
    {
        DateTimeOffset? time = await session.Client.ReadAsync(_ =>
            past.Store.TimeOfAsync(new Revision(past.Revision), past.Token).AsTask()
        );
        session.Note(
            $"Back to revision {past.Revision}{(time is null ? "" : $", which was made at {MomentOptions.Text(time.Value)}")}."
        );
        RevertReport.WritePlan(session, plan);
        session.Context.Output.Flush();
        RevertReport.WriteWarnings(session, plan);
        if (!keepsLaterWrites && plan.Writes.Count > 0)
        {
            session.Note(
                "note: this reverts each write to these keys since then, also the right ones. To keep those after the mistake, add --until TIME"
            );
        }
    }

    /// <summary>
    /// Throws if reverting a range may lower a number that one of its keys holds, and the operator has not chosen with
    /// <c>--numbers</c> what to do.
    /// </summary>
    /// <remarks>
    /// The number may be a counter of ids, and its value does not show that. An operator who names a single key knows
    /// what it is, and need not choose.
    /// </remarks>
    private void RequireChoice(ParseResult parsed, RevertPlan plan, KeyRange keys)
    {
        if (plan.LoweredNumber is { } key && !keys.IsSingle && parsed.GetValue(numbers) is null)
        {
            throw CommandException.Failure(
                $"nothing was changed: the number in {key} may go down. If NextIdAsync counts there, it would give out ids a second time",
                "add --numbers keep to leave all such keys as they are, and mend each by hand from loom history KEY. Or add --numbers revert if none of them counts ids"
            );
        }
    }

    /// <summary>
    /// Throws if the store's data is too near its quota for the writes of a revert, which add
    /// <paramref name="addedBytes"/>.
    /// </summary>
    /// <remarks>
    /// Those writes would push out the history that the revert needs. If it were then interrupted, the remaining keys
    /// would be lost for good. We require room for twice the bytes, because history is dropped before the quota is
    /// full.
    /// </remarks>
    private static async Task RequireRoomAsync(CommandSession session, long addedBytes)
    {
        StatusResponse status = await session.Client.ReadAsync(
            (invoker, call) => new Maintenance.MaintenanceClient(invoker).StatusAsync(new(), call)
        );
        long needed = 2 * addedBytes;
        if (addedBytes > 0 && status.DbSizeQuota > 0 && status.DbSizeInUse + needed > status.DbSizeQuota)
        {
            long mebibytes = ((status.DbSizeQuota + needed) >> 20) + 1;
            throw CommandException.Failure(
                "nothing was changed: the revert's writes may push the history that it needs out of the quota",
                $"run it again after: loom config set quota {mebibytes}MiB. Or save a backup with loom backup save FILE, and add --backup FILE"
            );
        }
    }

    /// <summary>
    /// Throws if the backup is older than the last <c>loom erase</c>. It would still have the erased values, such as
    /// the data of a customer who has asked to be forgotten.
    /// </summary>
    private static async Task RequireNoEraseAsync(CommandSession session, ILoomStore backup, ILoomStore cluster)
    {
        Task<string?> LastEraseAsync(ILoomStore store) =>
            session.Client.ReadAsync(_ =>
                store.GetAsync<string>(EraseTarget.DateKey, cancellationToken: session.CancellationToken).AsTask()
            );

        string? last;
        try
        {
            last = await LastEraseAsync(cluster);
        }
        catch (CommandException refusal) when (refusal.Code == LoomError.NameOf(LoomErrorCode.PermissionDenied))
        {
            throw CommandException.Failure(
                "nothing was changed: this user may not see whether values were erased after the backup",
                "run the command as root, or add --with-erased"
            );
        }

        if (last is not null && last != await LastEraseAsync(backup))
        {
            throw CommandException.Failure(
                $"nothing was changed: the backup is older than the erase of {last}, so it may bring erased values back",
                "use a newer backup. Or add --with-erased, and then delete those values and run loom erase again"
            );
        }
    }

    private void RequireConsent(ParseResult parsed, CommandSession session, long writes)
    {
        if (!parsed.GetValue(yes) && session.Context.Ask?.Invoke($"Write {writes} keys?") != true)
        {
            throw CommandException.Failure(
                "nothing was changed",
                "to apply these changes, run the command again with --yes"
            );
        }
    }

    private static async Task ApplyAsync(CommandSession session, RevertRun run, RevertPlan plan)
    {
        try
        {
            await session.Client.WriteAsync(async _ =>
            {
                await run.ApplyAsync(plan);
                return run;
            });
        }
        catch (CommandException failure)
        {
            throw new CommandException(
                failure.ExitCode,
                $"the revert has stopped after {run.Written} of {plan.Writes.Count} keys: {failure.Message}",
                $"{(failure.Fix is null ? "" : failure.Fix.TrimEnd('.') + "; ")}to continue, run the command again, with the revision above in place of a time such as -1h",
                failure.Code
            );
        }
        finally
        {
            session.Progress.Clear();
        }
    }

    private static int Report(CommandSession session, RevertPlan plan, RevertRun run, long to, string? undo)
    {
        Dictionary<RevertAction, long> counts = plan.Counts;
        session.Data.LineOrJson(
            plan.Writes.Count == 0 ? "nothing to revert" : $"{run.Written} of {plan.Writes.Count} keys written",
            new RevertOutput(
                to,
                counts[RevertAction.Restore],
                counts[RevertAction.Change],
                counts[RevertAction.Delete],
                counts[RevertAction.KeepWrittenLater],
                counts[RevertAction.KeepExpiring],
                counts[RevertAction.KeepLoomsOwn],
                counts[RevertAction.KeepNumber],
                run.Written,
                run.Conflicts,
                undo
            )
        );
        if (undo is not null)
        {
            session.Note($"note: to undo this: {undo}");
        }

        return run.Conflicts == 0
            ? ExitCode.Ok
            : throw new CommandException(
                ExitCode.CompareFailed,
                $"{run.Conflicts} keys were not reverted, because they were written meanwhile, another record has their unique value, or an index cannot read their old value: {string.Join(' ', run.ConflictKeys)}",
                "look at each with loom history KEY. Run the command again when you have freed the value, or dropped the index"
            );
    }
}
