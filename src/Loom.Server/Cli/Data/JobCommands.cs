using System.CommandLine;
using Loom.Client.Translation;
using Loom.Server.Errors;
using Loom.Store;
using Wire = Loom.AspNetCore.Etcd.Protos;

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
        return common.SetAction(command, async (parsed, session) =>
        {
            int most = parsed.GetValue(limit) is > 0 and < int.MaxValue and var given ? given : int.MaxValue - 1;
            List<JobInfo> jobs = [];
            foreach (LoomJobs each in await QueuesAsync(session, parsed.GetValue(queue)))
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
    ) => OnJob(common, command, async (session, queue, id) =>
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
        return common.SetAction(command, async (parsed, session) =>
        {
            List<(string, JobSchedule)> all = [];
            foreach (LoomJobs each in await QueuesAsync(session, parsed.GetValue(queue)))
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
                await action(session, Queue(session, parsed.GetRequiredValue(queue)), parsed.GetRequiredValue(id));
                return ExitCode.Ok;
            }
            catch (ArgumentException exception) when (exception.ParamName == "id")
            {
                throw CommandException.Usage("this is not a job's id", "loom jobs list shows the ids");
            }
            catch (LoomException exception)
            {
                throw CommandException.Failure(exception.Message);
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

    private static async Task<LoomJobs[]> QueuesAsync(CommandSession session, string? only)
    {
        IReadOnlyList<string> names = only is not null
            ? [only]
            : await LoomJobs.NamesAsync(Runner(session), session.CancellationToken);
        return [.. names.Select(name => Queue(session, name))];
    }

    private static LoomJobs Queue(CommandSession session, string name)
    {
        try
        {
            return new LoomJobs(Runner(session), name);
        }
        catch (ArgumentException)
        {
            throw CommandException.Usage($"'{name}' is not a queue's name", "loom jobs list shows the queues");
        }
    }

    private static TransactionRunner Runner(CommandSession session) =>
        async (transaction, _) =>
        {
            Wire.TxnRequest request = ClientTranslation.Request(transaction);
            Grpc.Core.AsyncUnaryCall<Wire.TxnResponse> Call(
                Grpc.Core.CallInvoker invoker,
                Grpc.Core.CallOptions call
            ) => new Wire.KV.KVClient(invoker).TxnAsync(request, call);

            Task<Wire.TxnResponse> response = transaction.IsReadOnly
                ? session.Client.ReadAsync(Call)
                : session.Client.WriteAsync(Call);
            return ClientTranslation.Result(await response);
        };
}
