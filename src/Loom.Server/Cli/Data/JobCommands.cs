using System.CommandLine;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Data;

/// <summary><c>loom jobs</c>: the library's <see cref="LoomJobs"/>, through a node.</summary>
internal static partial class JobCommands
{
    private const int DefaultLimit = 1_000;

    public static Command Create(CommandLineOptions common) =>
        new("jobs", "Look at the jobs of applications, retry or cancel them, and control their queues")
        {
            Status(common),
            List(common),
            Show(common),
            Change(
                common,
                new("retry", "Run a waiting job now, or give a dead or cancelled one its attempts again"),
                (queue, id, token) => queue.RetryAsync(id, token),
                "only a waiting, dead or cancelled job can be retried, and no step that waits for other steps or for its graph"
            ),
            Change(
                common,
                new("cancel", "Cancel a job; the store refuses further writes of its worker"),
                (queue, id, token) => queue.CancelAsync(id, token),
                "only a waiting or running job can be cancelled"
            ),
            Change(
                common,
                new("remove", "Forget a job that has ended, with its payload"),
                (queue, id, token) => queue.RemoveAsync(id, token),
                "cancel it first; a step is removed only with its graph"
            ),
            Pause(common),
            Resume(common),
            Limit(common),
            Purge(common),
            Schedules(common),
        };

    private static Command List(CommandLineOptions common)
    {
        Argument<string?> queue = SomeQueue();
        Option<JobState?> state = new("--state") { Description = "only jobs in this state" };
        Option<string?> kind = new("--kind") { Description = "only jobs of this kind" };
        Option<int> limit = new("--limit")
        {
            DefaultValueFactory = _ => DefaultLimit,
            Description = "at most so many jobs; 0: all",
        };
        Command command = new("list", "List jobs: in each queue first those that wait or run")
        {
            queue,
            state,
            kind,
            limit,
        };
        return OnQueues(common, command, queue, async (parsed, session, queues) =>
        {
            int most = parsed.GetValue(limit) is > 0 and < int.MaxValue and var given ? given : int.MaxValue - 1;
            List<JobInfo> jobs = [];
            foreach (LoomJobs each in queues)
            {
                jobs.AddRange(
                    await each.ListAsync(parsed.GetValue(state), session.CancellationToken)
                        .Where(job => parsed.GetValue(kind) is not { } asked || job.Kind == asked)
                        .Take(most + 1 - jobs.Count)
                        .ToListAsync()
                );
            }

            JobTable.Write(session.Data, [.. jobs.Take(most)], more: jobs.Count > most);
            if (jobs.Count == 0)
            {
                session.Note(
                    parsed.GetValue(queue) is { } name
                        ? $"The queue {name} has no such jobs. Leave out its name to see all queues."
                        : "There are no such jobs."
                );
            }
            else if (jobs.Count > most)
            {
                session.Note($"There are more than {most} jobs. Name a queue or a --state, or raise --limit.");
            }

            return ExitCode.Ok;
        });
    }

    private static Command Show(CommandLineOptions common) =>
        OnJob(
            common,
            new(
                "show",
                "Show a job with its payload, progress, result, failed attempts and steps; exit code 3 when it is unknown"
            ),
            writes: false,
            async (session, queue, id) =>
            {
                JobDetails job = await RequireAsync(session, queue, id);
                JobTable.Write(
                    session.Data,
                    job,
                    job.Info.IsGraph ? await queue.ListStepsAsync(id, session.CancellationToken) : null
                );
            }
        );

    private static Command Change(
        CommandLineOptions common,
        Command command,
        Func<LoomJobs, string, CancellationToken, ValueTask<bool>> change,
        string fix
    ) => OnJob(common, command, writes: true, async (session, queue, id) =>
        {
            if (!await change(queue, id, session.CancellationToken))
            {
                JobDetails job = await RequireAsync(session, queue, id);
                throw new CommandException(
                    ExitCode.CompareFailed,
                    $"the job {id} is {JobTable.Text(job.Info.State)}, and nothing was changed",
                    fix
                );
            }

            session.Data.LineOrJson("OK", new JobChangeOutput(Changed: true));
        });

    private static Command Schedules(CommandLineOptions common)
    {
        Argument<string?> queue = SomeQueue();
        Command command = new("schedules", "List recurring jobs, and when each falls due next") { queue };
        return OnQueues(common, command, queue, async (parsed, session, queues) =>
        {
            List<(string, JobSchedule)> all = [];
            foreach (LoomJobs each in queues)
            {
                IReadOnlyList<JobSchedule> own = await each.ListSchedulesAsync(session.CancellationToken);
                all.AddRange(own.Select(schedule => (each.Name, schedule)));
            }

            JobTable.Write(session.Data, all);
            return ExitCode.Ok;
        });
    }

    private static Command OnJob(
        CommandLineOptions common,
        Command command,
        bool writes,
        Func<CommandSession, LoomJobs, string, Task> action
    )
    {
        Argument<string> queue = new("queue") { Description = "the job's queue" };
        Argument<string> id = new("id") { Description = "the job's id" };
        command.Add(queue);
        command.Add(id);
        return common.SetAction(command, async (parsed, session) =>
        {
            try
            {
                return await RunAsync(session, parsed.GetRequiredValue(queue), writes, jobs =>
                    action(session, jobs, parsed.GetRequiredValue(id))
                );
            }
            catch (ArgumentException exception) when (exception.ParamName == "id")
            {
                throw CommandException.Usage("this is not a job's id", "loom jobs list shows the ids");
            }
        });
    }

    private static Argument<string?> SomeQueue() =>
        new("queue") { Arity = ArgumentArity.ZeroOrOne, Description = "only this queue" };

    private static async Task<JobDetails> RequireAsync(CommandSession session, LoomJobs queue, string id) =>
        await queue.GetAsync(id, session.CancellationToken)
        ?? throw new CommandException(
            ExitCode.NotFound,
            $"the queue {queue.Name} has no job {id}",
            "loom jobs list shows the jobs; one that is done is forgotten after an hour by default"
        );

    /// <summary>Gives the action its queues: the one that is named, or all.</summary>
    private static Command OnQueues(
        CommandLineOptions common,
        Command command,
        Argument<string?> only,
        Func<ParseResult, CommandSession, LoomJobs[], Task<int>> action
    ) => common.SetAction(command, (parsed, session) => session.Client.ReadAsync<int>(async store =>
            {
                IReadOnlyList<string> names = parsed.GetValue(only) is { } name
                    ? [name]
                    : await LoomJobs.NamesAsync(store, session.CancellationToken);
                return await action(parsed, session, [.. names.Select(each => Queue(store, each))]);
            }));

    private static Task<int> RunAsync(CommandSession session, string queue, bool writes, Func<LoomJobs, Task> action)
    {
        return writes ? session.Client.WriteAsync(OnStoreAsync) : session.Client.ReadAsync(OnStoreAsync);

        async ValueTask<int> OnStoreAsync(LoomClient store)
        {
            await action(Queue(store, queue));
            return ExitCode.Ok;
        }
    }

    private static LoomJobs Queue(ILoomStore store, string name)
    {
        try
        {
            return new LoomJobs(store, name);
        }
        catch (ArgumentException)
        {
            throw CommandException.Usage($"'{name}' is not a queue's name", "loom jobs list shows the queues");
        }
    }
}
