using System.Text.Json;
using Loom.Core.Model;
using Loom.Platform;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Revert;

/// <summary>Tells the operator what a revert will do, what it has done, and what is not back.</summary>
internal sealed class RevertReport(CommandSession session, RevertPlan plan, bool listsAll)
{
    private const int MaxExamples = 10;

    private int NotBack =>
        plan.Keys.Count(key =>
            key.Action
                is RevertAction.WrittenLater
                    or RevertAction.Tied
                    or RevertAction.LeaseEnded
                    or RevertAction.Refused
        );

    public void WritePlan()
    {
        foreach (RevertAction action in Enum.GetValues<RevertAction>().Where(one => one != RevertAction.None))
        {
            WriteKeys(action);
        }

        session.Context.Output.Flush();
        if (plan.Mistake.LaterTransactions > 0 && plan.Writes > 0)
        {
            session.Note(
                $"note: this also undoes {plan.Mistake.LaterTransactions} later transactions that have built on the mistake"
            );
        }

        if (plan.RestoresInSteps)
        {
            session.Note(
                "note: the deleted keys are too many for one transaction, so readers see them come back in steps"
            );
        }

        foreach (string queue in plan.Queues)
        {
            session.Note(
                $"note: the revert pauses the queue {queue}, because a job that comes back may have run already. Check its jobs, and then run: loom jobs resume {ShellWord.Of(queue)}"
            );
        }

        foreach (
            TouchedKey key in plan.Keys.Where(key =>
                key is { Action: RevertAction.Raise, Now.Exists: true } || WasReused(key)
            )
        )
        {
            session.Note(
                $"warning: processes may have reserved ids a second time while {DataWriter.Printable(key.Key)} was too low. Restart them after the revert, so that they drop those ids"
            );
        }
    }

    /// <summary>Says what the revert cannot promise for the tables of EF Core that it writes.</summary>
    public void WriteLimitsOfTables(long start)
    {
        if (plan.Tables.RemovesParents)
        {
            session.Note(
                "note: the revert deletes rows that others may refer to. If an application adds such a reference meanwhile, that row loses its parent. The revert looks for that at its end. To rule it out, stop the applications"
            );
        }

        foreach (MapKeys table in plan.Tables.DefinedSince(start))
        {
            session.Note(
                $"warning: the table {DataWriter.Printable(table.Name)} was defined after revision {start}. If its model has changed, an old row may exceed a new limit, such as a shorter length. The revert checks only keys, unique indexes and required columns"
            );
        }
    }

    public void WriteResult(RevertRun run, long to, string? undo)
    {
        WriteKeys(RevertAction.Refused);
        IEnumerable<RevertKeyOutput> keys = plan
            .Keys.Where(key => key.Action != RevertAction.None)
            .Select(key => new RevertKeyOutput(
                DataWriter.Printable(key.Key),
                JsonNamingPolicy.CamelCase.ConvertName(key.Action.ToString()),
                plan.IsOutside(key)
            ));
        session.Data.LineOrJson(
            plan.Writes + NotBack == 0 ? "nothing to revert" : $"{run.Written} of {plan.Writes} keys written",
            new RevertOutput(
                to,
                plan.Count(RevertAction.Restore),
                plan.Count(RevertAction.Change),
                plan.Count(RevertAction.Delete),
                plan.Count(RevertAction.Expired),
                NotBack,
                run.Written,
                [.. plan.Queues],
                undo,
                listsAll ? keys : null
            )
        );
        if (undo is not null)
        {
            session.Note($"note: to undo this: {undo}");
        }

        if (run.HasOthersBetween)
        {
            session.Note("note: that undo also covers what others have written to this range during the revert");
        }
    }

    /// <summary>Throws if a key of the mistake stays as it is, so that the exit code 0 always means that all is back.</summary>
    public void RequireAllBack(RevertRun run)
    {
        if (NotBack > 0)
        {
            throw new CommandException(
                ExitCode.CompareFailed,
                string.Join("; ", run.Reasons.Prepend($"{NotBack} keys are not reverted")),
                run.Reasons.Count > 0
                    ? "remove that cause, and run the command again. To revert the other keys of those transactions now, add --split"
                    : "correct them by hand. --list names them all, and loom history KEY shows their values"
            );
        }

        if (Array.Exists(plan.Keys, WasReused))
        {
            throw new CommandException(
                ExitCode.CompareFailed,
                "a counter of ids has started again, so processes may hold ids that are in use",
                "after the revert, restart each process that calls NextIdAsync"
            );
        }
    }

    /// <remarks>An earlier revert's own raise looks like a reservation, so a plan with nothing to write is not checked.</remarks>
    private bool WasReused(TouchedKey key) => plan.Writes > 0 && plan.Mistake.Counters.GetValueOrDefault(key).WasReused;

    private void WriteKeys(RevertAction action)
    {
        int count = plan.Count(action);
        if (count == 0 || session.Data.IsJson)
        {
            return;
        }

        int shown = listsAll ? count : MaxExamples;
        session.Data.Line($"{Heading(action)}: {count}");
        foreach (TouchedKey key in plan.Keys.Where(key => key.Action == action).Take(shown))
        {
            session.Data.Line($"  {DataWriter.Printable(key.Key)}{(plan.IsOutside(key) ? "\t(outside)" : "")}");
        }

        if (count > shown)
        {
            session.Data.Line($"  and {count - shown} more, which --list shows");
        }
    }

    private static string Heading(RevertAction action) =>
        action switch
        {
            RevertAction.Restore => "keys that come back",
            RevertAction.Change => "keys that get their old value",
            RevertAction.Delete => "keys that are deleted, because they would not exist without the mistake",
            RevertAction.Raise => "counters of ids that rise to their highest number",
            RevertAction.Expired => "keys that stay deleted, because their time to live is over",
            RevertAction.Claim => "keys of locks and workers, which are left to their processes",
            RevertAction.Table => "keys that define tables of EF Core, which are left to their application",
            RevertAction.WrittenLater => "keys that stay, because they were written again after the mistake",
            RevertAction.Tied => "keys that stay, because they share a wrong transaction with those",
            RevertAction.LeaseEnded => "keys that cannot come back, because their lease has ended",
            _ => "keys whose transaction the cluster has refused",
        };
}

/// <summary>
/// The JSON output of <c>loom revert</c>: the counts of the plan, what was written, and the command that undoes it.
/// </summary>
internal sealed record RevertOutput(
    long To,
    long Restored,
    long Changed,
    long Deleted,
    long Expired,
    long NotReverted,
    long Written,
    string[] PausedQueues,
    string? Undo,
    IEnumerable<RevertKeyOutput>? Keys
) : IJsonOutput;

/// <summary>One key in the JSON output of <c>loom revert --list</c>.</summary>
internal sealed record RevertKeyOutput(string Key, string Action, bool Outside);
