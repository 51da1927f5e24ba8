using System.CommandLine;
using System.Globalization;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Data;

// The commands on a whole queue.
internal static partial class JobCommands
{
    private static Command Status(CommandLineOptions common)
    {
        Argument<string?> queue = SomeQueue();
        Command command = new("status", "Count the jobs of each queue by state, and show its pause and its limit")
        {
            queue,
        };
        return OnQueues(common, command, queue, async (parsed, session, queues) =>
        {
            List<QueueOutput> all = [];
            foreach (LoomJobs each in queues)
            {
                all.Add(QueueOutput.Of(each.Name, await each.GetStatusAsync(session.CancellationToken)));
            }

            JobTable.Write(session.Data, all);
            if (all.Count == 0)
            {
                session.Note("There is no queue.");
            }

            return ExitCode.Ok;
        });
    }

    private static Command Pause(CommandLineOptions common) =>
        Control(common, new("pause", "Let no worker begin a job of a queue; jobs that run go on"), (_, queue, token) =>
            queue.PauseAsync(token)
        );

    private static Command Resume(CommandLineOptions common) =>
        Control(common, new("resume", "End the pause of a queue"), (_, queue, token) => queue.ResumeAsync(token));

    private static Command Limit(CommandLineOptions common)
    {
        Argument<string> most = new("jobs") { Description = "a number from 1, or none" };
        return Control(
            common,
            new("limit", "Limit how many jobs of a queue run at once, over all servers") { most },
            (parsed, queue, token) => queue.SetLimitAsync(LimitOf(parsed.GetRequiredValue(most)), token)
        );
    }

    private static int? LimitOf(string text) =>
        text == "none" ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int most) && most > 0 ? most
        : throw CommandException.Usage(
            $"'{text}' is not a limit, and nothing was changed",
            "give a number from 1, or none; to stop a queue, use: loom jobs pause"
        );

    private static Command Purge(CommandLineOptions common)
    {
        Option<JobState> state = new("--state") { Required = true, Description = "the state of the jobs to forget" };
        Command command = new("purge", "Forget all jobs of a queue that are in one state, with their payloads")
        {
            state,
        };
        return OnQueue(common, command, async (parsed, session, queue) =>
        {
            if (
                parsed.GetValue(state) is not (JobState.Waiting or JobState.Done or JobState.Dead or JobState.Cancelled)
            )
            {
                throw CommandException.Usage(
                    "only waiting, done, dead or cancelled jobs can be purged, and nothing was changed",
                    "stop a running job with: loom jobs cancel"
                );
            }

            long removed = await queue.PurgeAsync(parsed.GetValue(state), session.CancellationToken);
            session.Data.LineOrJson(removed.ToString(CultureInfo.InvariantCulture), new JobPurgeOutput(removed));
        });
    }

    /// <summary>A queue may be paused before its first job. But a mistyped name must not look like a success.</summary>
    private static Command Control(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, LoomJobs, CancellationToken, ValueTask> change
    ) => OnQueue(common, command, async (parsed, session, queue) =>
        {
            bool isEmpty = await queue.GetStatusAsync(session.CancellationToken) == new JobQueueStatus();
            await change(parsed, queue, session.CancellationToken);
            session.Data.LineOrJson("OK", new JobChangeOutput(Changed: true));
            if (isEmpty)
            {
                session.Note($"The queue {queue.Name} has no jobs. Check its name with: loom jobs status");
            }
        });

    private static Command OnQueue(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, CommandSession, LoomJobs, Task> action
    )
    {
        Argument<string> queue = new("queue") { Description = "the queue's name" };
        command.Arguments.Insert(0, queue);
        return common.SetAction(command, (parsed, session) =>
            RunAsync(session, parsed.GetRequiredValue(queue), writes: true, jobs => action(parsed, session, jobs))
        );
    }
}
