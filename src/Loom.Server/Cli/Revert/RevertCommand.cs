using System.CommandLine;
using Loom.Platform;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Revert;

/// <summary>
/// One run of <c>loom revert</c>, which takes transactions back with ordinary writes (decision 0097). So
/// watches, indexes, rights and the audit feed treat it like any other change, and a revert can itself be reverted.
/// </summary>
/// <remarks>
/// <see cref="Mistake"/> reads what has happened, and <see cref="RevertPlan"/> decides the writes. This class shows them,
/// runs the <see cref="RevertChecks"/>, and asks the operator. Then <see cref="RevertRun"/> applies them.
/// </remarks>
internal sealed class RevertCommand(
    RevertOptions options,
    ParseResult parsed,
    CommandSession session,
    string connection
)
{
    private readonly RevertScope scope = options.Scope(parsed);
    private readonly string? backup = parsed.GetValue(options.Backup);
    private readonly CancellationToken token = session.CancellationToken;

    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "revert",
            "Bring a key, a range or a map back to an earlier state; it shows the changes first"
        );
        RevertOptions options = new(command);
        return common.SetAction(command, (parsed, session) =>
            LocalFiles.RunAsync(new RevertCommand(options, parsed, session, common.ConnectionWords(parsed)).RunAsync)
        );
    }

    /// <summary>
    /// Returns the command line that undoes what has happened to a range between two revisions, and nothing later.
    /// </summary>
    public static string LineFor(string range, long before, long after) =>
        $"loom revert {range} --rev {before} --until-rev {after}";

    private async Task<int> RunAsync()
    {
        // Turn retries on, so that a change of leader does not leave a revert half done.
        LoomClient store = await session.Client.KeepTryingAsync(token);
        using Mistake mistake = new(scope, store, token);
        long start = await ReadOrExplainAsync(store, mistake);
        await RevertChecks.RequireClearNameAsync(session, scope, mistake, options.Words(parsed));
        RevertPlan plan = await session.Client.ReadAsync(async _ =>
        {
            RevertPlan made = new(mistake, scope, store, token);
            await made.DecideAsync();
            return made;
        });

        RevertReport report = new(session, plan, parsed.GetValue(options.List));
        await NoteRevisionsAsync(store, start, plan);
        report.WritePlan();
        report.WriteLimitsOfTables(start);
        RevertRun run = new(plan, store, session.Progress, token);
        if (parsed.GetValue(options.DryRun))
        {
            report.WriteResult(run, start, undo: null);
            RequireSoundPlan(plan, start);
        }
        else
        {
            RequireSoundPlan(plan, start);
            await RequireSafetyAndConsentAsync(plan, start);
            await ApplyAsync(run, plan, start);
            report.WriteResult(run, start, UndoOf(run));
            await RevertChecks.RequireNoNewOrphanAsync(session, plan);
        }

        report.RequireAllBack(run);
        return ExitCode.Ok;
    }

    private void RequireSoundPlan(RevertPlan plan, long start)
    {
        RevertChecks.RequireChoices(scope, plan);
        string source = backup is null ? "" : $" --backup {ShellWord.Of(backup)}";
        RevertChecks.RequireRulesOfTables(plan, $"--rev {start}{source}{connection}");
    }

    /// <summary>Reads the mistake, and returns the revision to go back to.</summary>
    private async Task<long> ReadOrExplainAsync(LoomClient store, Mistake mistake)
    {
        try
        {
            return await ReadAsync(store, mistake);
        }
        catch (HistoryGoneException gone)
        {
            throw await HistoryIsGoneAsync(
                $"the history before revision {gone.Compacted} is compacted, and nothing was changed"
            );
        }
        catch (LoomException gone) when (gone.Code == LoomErrorCode.Compacted)
        {
            throw await HistoryIsGoneAsync(gone.Text);
        }
        catch (LoomException failure)
        {
            throw session.Client.Translate(failure);
        }
        catch (CommandException refusal)
            when (refusal.Code == LoomError.NameOf(LoomErrorCode.PermissionDenied) && scope.Outside != RevertChoice.Keep
            )
        {
            throw CommandException.Failure(
                "nothing was changed: this user may not read all keys, and so cannot see whole transactions",
                "run the command as root, or add --outside keep to take back only the named keys"
            );
        }
        finally
        {
            session.Progress.Clear();
        }
    }

    private async Task<long> ReadAsync(LoomClient store, Mistake mistake)
    {
        Moment good = options.Good.Read(parsed, store);
        Moment end = options.End.Read(parsed, store);
        if (backup is not null)
        {
            return await ReadArchiveAsync(store, mistake, good, end);
        }

        long start = await good.RevisionInAsync(store, token) ?? throw RevertChecks.NoStart();
        await mistake.ReadAsync(new HistoryChanges(session, store, start), end);
        return start;
    }

    private async Task<long> ReadArchiveAsync(LoomClient store, Mistake mistake, Moment good, Moment end)
    {
        ulong cluster = (await ReportCalls.ReadAsync(session.Client)).ClusterId;
        LoomBackupKeys? keys = await LocalFiles.RunAsync(() => options.BackupKey.Load(parsed, session));
        using BackupInput input = await BackupInput.OpenAsync(backup!, session);
        using ArchivedRevisions archive = new(input.Source, keys, cluster, token);
        session.Progress.Show("Reading the backup", share: null);
        await archive.OpenAsync(good);
        long start = archive.Revision;
        if (end.Revision < start || end.Time < (good.Time ?? archive.Time))
        {
            throw RevertChecks.EndsBeforeStart();
        }

        await mistake.ReadAsync(new ArchiveChanges(archive, session, store, scope.Splits), end);
        return start;
    }

    private async Task<CommandException> HistoryIsGoneAsync(string problem)
    {
        string? archive = UndoReach.ArchiveFlags(await ReportCalls.ReadAsync(session.Client), session);
        string fix = (backup, archive) switch
        {
            (not null, _) =>
                "name an end of the mistake that the backup or the history has, or leave it out and add --deletes",
            (_, not null) => $"to read the older changes from the cluster's archive, add: {archive}",
            _ =>
                "an older state is only in a backup: add --backup with its place. loom events shows whether the history has given way to the quota or to memory",
        };
        return new(ExitCode.Failure, problem, fix, LoomError.NameOf(LoomErrorCode.Compacted));
    }

    private async Task NoteRevisionsAsync(LoomClient store, long start, RevertPlan plan)
    {
        DateTimeOffset? time = await session.Client.ReadAsync(_ =>
            store.TimeOfAsync(new Revision(start), token).AsTask()
        );
        string made = time is null ? "" : $", which was made at {MomentOptions.Text(time.Value)}";
        session.Note($"Back to revision {start}{made}. The mistake ends with revision {plan.Mistake.EndRevision}.");
        if (options.End.Read(parsed, store) == default && plan.Writes > 0)
        {
            session.Note(
                $"note: this reverts each {(scope.OnlyDeletes ? "delete of" : "write to")} these keys since then, also the right ones. To keep those after the mistake, add --until TIME{(scope.OnlyDeletes ? "" : ". If the mistake was a delete, add --deletes")}"
            );
        }
    }

    private async Task RequireSafetyAndConsentAsync(RevertPlan plan, long start)
    {
        if (plan.Writes == 0)
        {
            return;
        }

        if (backup is not null && !parsed.GetValue(options.WithErased))
        {
            await RevertChecks.RequireNoEraseAsync(session, start);
        }

        if (backup is null && RevertRun.TakesSteps(plan))
        {
            long addedBytes = await session.Client.ReadAsync(_ => plan.MeasureAsync());
            RevertChecks.RequireRoom(await ReportCalls.ReadAsync(session.Client), addedBytes);
        }

        if (!parsed.GetValue(options.Yes) && session.Context.Ask?.Invoke($"Write {plan.Writes} keys?") != true)
        {
            throw CommandException.Failure(
                "nothing was changed",
                "to apply these changes, run the command again with --yes"
            );
        }
    }

    private async Task ApplyAsync(RevertRun run, RevertPlan plan, long start)
    {
        try
        {
            await session.Client.WriteAsync(async _ =>
            {
                await run.ApplyAsync();
                return run;
            });
        }
        catch (CommandException failure)
        {
            throw new CommandException(
                failure.ExitCode,
                $"the revert has stopped after {run.Written} of {plan.Writes} keys: {failure.Message}",
                $"{(failure.Fix is null ? "" : failure.Fix.TrimEnd('.') + "; ")}to continue, run the command again, with --rev {start} --until-rev {plan.Mistake.EndRevision} in place of times",
                failure.Code
            );
        }
        finally
        {
            session.Progress.Clear();
        }
    }

    private string? UndoOf(RevertRun run) =>
        run.FirstRevision == 0
            ? null
            : LineFor(options.Words(parsed), run.FirstRevision - 1, run.LastRevision)
                + options.OutsideWords(parsed)
                + connection;
}
