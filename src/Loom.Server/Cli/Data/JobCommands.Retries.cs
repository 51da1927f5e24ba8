using System.CommandLine;
using System.Text;
using System.Text.Json;
using Loom.Jobs;
using Loom.Platform;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

// The commands that let a stopped job go on, start it anew, or say what became of its work.
internal static partial class JobCommands
{
    /// <summary>A restart names so many of the steps that it would repeat. <c>loom jobs show</c> has all.</summary>
    private const int MaxRepeatedShown = 50;

    private static Command Retry(CommandLineOptions common)
    {
        Command command = new(
            "retry",
            "Let a job, or all that match, go on from where it has stopped; no finished step runs again"
        );
        Option<bool> afterCleanUp = command.Flag(
            "--after-clean-up",
            "go on although a catch or finally block has run steps, because they have reversed nothing"
        );
        return Change(
            common,
            command,
            RetryOneAsync,
            "only a waiting, parked, dead or cancelled job can be retried; for a child, its parent must be one",
            RetryAllAsync
        );

        async Task<bool> RetryOneAsync(ParseResult parsed, JobQueue queue, string id, CancellationToken token)
        {
            try
            {
                return parsed.GetValue(afterCleanUp)
                    ? await queue.RetryAfterCleanUpAsync(id, token)
                    : await queue.RetryAsync(id, token);
            }
            catch (RetryRefusedException refusal)
            {
                throw RetryRefused(refusal);
            }
        }

        async Task<long> RetryAllAsync(ParseResult parsed, CommandSession session, JobQueue queue, JobFilter filter)
        {
            if (filter.State is null || parsed.GetValue(afterCleanUp))
            {
                throw CommandException.Usage(
                    "a retry of many jobs needs --state, and takes no --after-clean-up",
                    "add --state dead, or name one job"
                );
            }

            return await queue.RetryAllAsync(filter, session.CancellationToken);
        }
    }

    /// <summary>Says so if a change of many jobs has left out some that need a decision of their own.</summary>
    private static async Task NoteLeftOutAsync(CommandSession session, JobQueue queue, JobFilter filter, bool isRetry)
    {
        // Only a parked job has an unknown outcome, so a cancel need not read the others again.
        if (!isRetry && filter.State is not (null or JobState.Parked))
        {
            return;
        }

        JobInfo? left = await queue
            .ListAsync(isRetry ? filter : filter with { State = JobState.Parked }, session.CancellationToken)
            .FirstOrDefaultAsync(NeedsOwnDecision);
        if (left is not null)
        {
            session.Note(
                $"Jobs that need a decision of their own were left out. See why: loom jobs show {Words(queue.Name, left.Id)}"
            );
        }
    }

    private static bool NeedsOwnDecision(JobInfo job)
    {
        bool isUndoInDoubt =
            job.IsHalfDone && job.Error?.Contains(JobRecord.LastAttemptLost, StringComparison.Ordinal) == true;
        return job.IsOutcomeUnknown || job.RetryRefusal is not null || isUndoInDoubt;
    }

    private static Command Restart(CommandLineOptions common)
    {
        Command command = new(
            "restart",
            "Start a dead or cancelled job anew; first shows the steps that would be repeated"
        );
        Option<bool> yes = command.Flag("--yes", "do not ask");
        return OnJob(common, command, writes: true, async (parsed, session, queue, id) =>
        {
            const string Fix = "only a dead or cancelled job can be restarted";
            RestartPlan plan = await PlanRestartAsync(session, queue, id!)
                ?? throw Unchanged(await RequireAsync(session, queue, id!), Fix);
            string effect = plan.Describe(MaxRepeatedShown);
            if (parsed.GetValue(yes))
            {
                session.Note(effect);
            }
            else if (session.Context.Ask?.Invoke($"{effect} Restart the job?") != true)
            {
                throw CommandException.Failure(
                    $"nothing was changed. {effect}",
                    "to restart the job, run the command again with --yes"
                );
            }

            if (!await queue.RestartAsync(plan, session.CancellationToken))
            {
                throw Unchanged(await RequireAsync(session, queue, id!), "it has run meanwhile; look at it again");
            }

            session.Data.LineOrJson("OK", new JobChangeOutput(Changed: true));
        });
    }

    private static Command Confirm(CommandLineOptions common)
    {
        Command command = new("confirm", "Say that the interrupted work of a job with an unknown outcome was done");
        Option<string?> result = new("--result") { Description = "what the step would have returned, as JSON" };
        command.Add(result);
        return Change(
            common,
            command,
            (parsed, queue, id, token) => queue.ConfirmJsonAsync(id, JsonOf(parsed.GetValue(result)), token),
            "name a job that is parked for an unknown outcome; loom jobs show says so"
        );

        static byte[] JsonOf(string? text)
        {
            try
            {
                JsonDocument.Parse(text ?? "null").Dispose();
                return Encoding.UTF8.GetBytes(text ?? "");
            }
            catch (JsonException)
            {
                throw CommandException.Usage(
                    "the result is no JSON, and nothing was changed",
                    "put a text in double quotes"
                );
            }
        }
    }

    private static async Task<RestartPlan?> PlanRestartAsync(CommandSession session, JobQueue queue, string id)
    {
        try
        {
            return await queue.PlanRestartAsync(id, session.CancellationToken);
        }
        catch (RetryRefusedException refusal)
        {
            throw RetryRefused(refusal);
        }
    }

    private static CommandException RetryRefused(RetryRefusedException refusal)
    {
        string job = Words(refusal.Queue, refusal.Id);
        string restart = $"to see what a new start would repeat: loom jobs restart {job}";
        string fix = refusal.Obstacle switch
        {
            RetryObstacle.CleanUp =>
                $"if nothing that the job needs was reversed: loom jobs retry {job} --after-clean-up; otherwise finish the work by hand, or, {restart}",
            RetryObstacle.OwesUndo =>
                $"let it go on or undo it first: loom jobs retry {job}, or loom jobs cancel {job}",
            RetryObstacle.IsChild => "restart the topmost job",
            _ => restart,
        };
        return new(
            ExitCode.CompareFailed,
            $"{refusal.Reason} Nothing was changed.",
            fix,
            LoomError.NameOf(refusal.Code)
        );
    }

    private static string Words(string queue, string id) => $"{ShellWord.Of(queue)} {ShellWord.Of(id)}";
}
