using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Revert;

/// <summary>Tells the operator what a revert will do, and what it leaves as it is.</summary>
internal static class RevertReport
{
    public static void WritePlan(CommandSession session, RevertPlan plan)
    {
        if (session.Data.IsJson)
        {
            return;
        }

        foreach (
            IGrouping<RevertAction, string> keys in plan
                .Examples.ToLookup(one => one.Action, one => one.Key)
                .OrderBy(one => one.Key)
        )
        {
            long count = plan.Counts[keys.Key];
            session.Data.Line($"{Heading(keys.Key)}: {count}");
            foreach (string key in count > keys.Count() ? keys.Append($"and {count - keys.Count()} more") : keys)
            {
                session.Data.Line("  " + key);
            }
        }
    }

    public static void WriteWarnings(CommandSession session, RevertPlan plan)
    {
        if (plan.Counts[RevertAction.KeepWrittenLater] > 0)
        {
            session.Note(
                "note: a later write may have built on a wrong value. Look at each key that stays with: loom history KEY"
            );
        }
    }

    private static string Heading(RevertAction action) =>
        action switch
        {
            RevertAction.Restore => "keys that come back",
            RevertAction.Change => "keys that get their old value",
            RevertAction.Delete => "keys that are deleted, because they did not exist then",
            RevertAction.KeepWrittenLater => "keys that stay, because they were written again after the mistake",
            RevertAction.KeepExpiring =>
                "keys that stay as they are, because they have or had a lease or a time to live",
            RevertAction.KeepNumber => "keys that stay, because their number may go down",
            _ => "keys of jobs and subscriptions, which are never reverted: what they have done stays done",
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
    long KeptWrittenLater,
    long KeptExpiring,
    long KeptJobs,
    long KeptNumbers,
    long Written,
    long Conflicts,
    string? Undo
) : IJsonOutput;
