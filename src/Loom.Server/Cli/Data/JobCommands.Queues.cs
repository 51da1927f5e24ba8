using System.CommandLine;
using System.Globalization;
using Loom.Jobs;
using Loom.Platform;
using Loom.Server.Cli.Revert;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

// This part has the commands that act on a whole queue.
internal static partial class JobCommands
{
    private static Command Status(CommandLineOptions common)
    {
        Argument<string?> queue = SomeQueue();
        Command command = new("status", "Count the jobs of each queue by state, and show its pause and its limits");
        command.Add(queue);
        Option<bool> workers = command.Flag("--workers", "list the workers, and not the counts");
        return OnQueues(common, command, queue, async (parsed, session, queues) =>
        {
            if (parsed.GetValue(workers))
            {
                List<WorkerOutput> found = [];
                foreach (JobQueue each in queues)
                {
                    IReadOnlyList<JobWorkerInfo> own = await each.ListWorkersAsync(session.CancellationToken);
                    found.AddRange(own.Select(worker => new WorkerOutput(each.Name, worker)));
                }

                JobTable.Write(session.Data, found);
                return ExitCode.Ok;
            }

            bool isPaused = queues is [var any, ..] && await NoteRestorePauseAsync(session, any);
            List<QueueOutput> all = [];
            foreach (JobQueue each in queues)
            {
                JobQueueStatus status = await each.GetOwnStatusAsync(session.CancellationToken);
                UnservedJobs unserved = await UnservedJobs.ReadAsync(each, status, session.CancellationToken);
                all.Add(new QueueOutput(each.Name, status, unserved) { PausedAfterRestore = isPaused });
            }

            JobTable.Write(session.Data, all);
            if (all.Count == 0)
            {
                session.Note("There is no queue.");
            }

            return ExitCode.Ok;
        });
    }

    /// <summary>Returns whether a restore has paused all queues, and tells the user if so.</summary>
    private static async Task<bool> NoteRestorePauseAsync(CommandSession session, JobQueue queue)
    {
        bool isPaused = await queue.IsPausedAfterRestoreAsync(session.CancellationToken);
        if (isPaused)
        {
            session.Note("All queues are paused after a restore, until you run: loom resume");
        }

        return isPaused;
    }

    private static Command Pause(CommandLineOptions common) =>
        SetPaused(common, new("pause", "Let no worker begin a job of a queue; jobs that run go on"), isPaused: true);

    private static Command Resume(CommandLineOptions common) =>
        SetPaused(common, new("resume", "End the pause of a queue"), isPaused: false);

    private static Command SetPaused(CommandLineOptions common, Command command, bool isPaused)
    {
        Option<string?> schedule = new("--schedule")
        {
            Description = "only this schedule, and not the queue; the times of its pause are left out",
        };
        command.Add(schedule);
        return Control(
            common,
            command,
            async (parsed, queue, token) =>
            {
                if (parsed.GetValue(schedule) is not { } name)
                {
                    await (isPaused ? queue.PauseAsync(token) : queue.ResumeAsync(token));
                }
                else if (!JobKeys.IsName(name) || !await queue.SetSchedulePausedAsync(name, isPaused, token))
                {
                    throw NoSuchSchedule(queue, name);
                }
            },
            parsed => parsed.GetValue(schedule) is null
        );
    }

    private static Command Trigger(CommandLineOptions common)
    {
        Command command = new("trigger", "Run a schedule now, and print the id of its job; its next time stays");
        Argument<string> schedule = command.Argument<string>("schedule", "the schedule's name");
        return OnQueue(common, command, async (parsed, session, queue) =>
        {
            string name = parsed.GetRequiredValue(schedule);
            try
            {
                string? id = JobKeys.IsName(name)
                    ? await queue.TriggerScheduleAsync(name, session.CancellationToken)
                    : null;
                session.Data.LineOrJson(id ?? throw NoSuchSchedule(queue, name), new JobTriggerOutput(id));
            }
            catch (LoomException skip) when (skip.Code == LoomErrorCode.JobAlreadyExists)
            {
                throw new CommandException(
                    ExitCode.CompareFailed,
                    skip.Text,
                    "loom jobs show says what that job does",
                    LoomError.NameOf(skip.Code)
                );
            }
        });
    }

    private static CommandException NoSuchSchedule(JobQueue queue, string name) =>
        new(
            ExitCode.NotFound,
            $"the queue {queue.Name} has no schedule '{name}'",
            "loom jobs schedules shows the names"
        );

    private static Command Limit(CommandLineOptions common)
    {
        Command command = new(
            "limit",
            "Limit how many jobs of a queue run at once, or how often they begin, over all servers"
        );
        Argument<string?> most = command.Optional<string?>("jobs", "how many run at once: a number from 1, or none");
        Option<string?> rate = command.Option<string?>("--rate", "how many begin in a period, such as 100/1m, or none");
        return Control(common, command, async (parsed, queue, token) =>
        {
            string? limitText = parsed.GetValue(most);
            string? rateText = parsed.GetValue(rate);

            // Parse both limits before writing either, so that a usage error changes nothing.
            int? limit = LimitOf(limitText ?? (rateText is null ? "" : "none"));
            JobRateLimit? rateLimit = RateOf(rateText ?? "none");
            if (limitText is not null)
            {
                await queue.SetConcurrencyLimitAsync(limit, token);
            }

            if (rateText is not null)
            {
                await queue.SetRateLimitAsync(rateLimit, token);
            }
        });
    }

    private static JobRateLimit? RateOf(string text) =>
        text == "none" ? null
        : text.Split('/') is [var jobs, var time]
        && int.TryParse(jobs, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
        && count > 0
        && GoDuration.Parse(time, TimeSpan.FromDays(40).TotalMilliseconds) is { Ticks: > 0 } period
            ? new JobRateLimit(count, period)
        : throw CommandException.Usage(
            $"'{text}' is not a rate, and nothing was changed",
            "give a number and a duration of at most 40 days, such as 100/1m, or none"
        );

    private static int? LimitOf(string text) =>
        text == "none" ? null
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int most) && most > 0 ? most
        : throw CommandException.Usage(
            $"'{text}' is not a limit, and nothing was changed",
            "give a number from 1, or none; to stop a queue, use: loom jobs pause"
        );

    private static Command Purge(CommandLineOptions common)
    {
        Command command = new("purge", "Forget all jobs of a queue that match, with their payloads; nothing is undone");
        JobFilterOptions options = new(command, needsState: true);
        Option<bool> noUndo = command.Flag(UndoReach.Flag, UndoReach.FlagHelp);
        return OnQueue(common, command, async (parsed, session, queue) =>
        {
            JobFilter filter = options.Read(parsed);
            if (
                filter.State
                is not (JobState.Waiting or JobState.Parked or JobState.Done or JobState.Dead or JobState.Cancelled)
            )
            {
                throw CommandException.Usage(
                    "only waiting, parked, done, dead or cancelled jobs can be purged, and nothing was changed",
                    "stop a running job with: loom jobs cancel"
                );
            }

            // Which payloads and journals go is known only afterwards, so the check assumes the whole queue.
            string prefix = $"{JobKeys.Root}{queue.Name}/";
            bool offersUndo = !parsed.GetValue(noUndo);
            string source = offersUndo ? await UndoReach.RequireAsync(session, KeyRange.Prefix(prefix)) : "";
            Revision before = await session.Client.ReadBarrierAsync();
            long removed = await queue.PurgeAsync(filter, session.CancellationToken);
            session.Data.LineOrJson(removed.ToString(CultureInfo.InvariantCulture), new JobPurgeOutput(removed));
            if (offersUndo && removed > 0)
            {
                Revision after = await session.Client.ReadBarrierAsync();
                string undo = RevertCommand.LineFor($"{ShellWord.Of(prefix)} --prefix", before.Number, after.Number);
                session.Note($"note: to undo this: {undo} --deletes{source}{common.ConnectionWords(parsed)}");
            }
        });
    }

    /// <summary>
    /// Sets the action of a command that pauses, resumes or limits a queue. It adds a note if the queue has no jobs: a
    /// queue may be paused before its first job, but a mistyped name must not look like a success.
    /// </summary>
    private static Command Control(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, JobQueue, CancellationToken, Task> change,
        Func<ParseResult, bool>? isOnQueue = null
    ) => OnQueue(common, command, async (parsed, session, queue) =>
        {
            bool isEmpty = await queue.GetOwnStatusAsync(session.CancellationToken) == new JobQueueStatus();
            await NoteRestorePauseAsync(session, queue);
            await change(parsed, queue, session.CancellationToken);
            session.Data.LineOrJson("OK", new JobChangeOutput(Changed: true));
            if (isEmpty && isOnQueue?.Invoke(parsed) != false)
            {
                session.Note($"The queue {queue.Name} has no jobs. Check its name with: loom jobs status");
            }
        });

    private static Command OnQueue(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, CommandSession, JobQueue, Task> action
    )
    {
        Argument<string> queue = new("queue") { Description = "the queue's name" };
        command.Arguments.Insert(0, queue);
        return common.SetAction(command, (parsed, session) =>
            RunAsync(session, parsed.GetRequiredValue(queue), writes: true, jobs => action(parsed, session, jobs))
        );
    }
}
