using System.CommandLine;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Loom.Jobs;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Defines <c>loom jobs</c>, which offers the operations of the library's <see cref="JobQueue"/> through a node.
/// </summary>
internal static partial class JobCommands
{
    private const int DefaultLimit = 1_000;

    public static Command Create(CommandLineOptions common) =>
        new("jobs", "Look at the jobs of applications, retry or cancel them, and control their queues")
        {
            Status(common),
            List(common),
            Show(common),
            Export(common),
            Retry(common),
            Restart(common),
            Confirm(common),
            Change(
                common,
                new("cancel", "Cancel a job, or all that match, with their children, and undo their steps"),
                (_, queue, id, token) => queue.CancelAsync(id, token),
                "it has nothing left to stop or undo, or it is being stopped; loom jobs terminate ends it by force",
                (_, session, queue, filter) => queue.CancelAllAsync(filter, session.CancellationToken)
            ),
            Terminate(common),
            Change(
                common,
                new("skip-undo", "Count a failed undo or an unfinished step as dealt with by hand"),
                (_, queue, id, token) => queue.SkipFailedUndoAsync(id, token),
                "name a job whose undo has failed, or that reports an unfinished step; for a child, name the topmost job"
            ),
            Change(
                common,
                new("remove", "Forget a job that has ended, with its payload and steps; nothing is undone"),
                (_, queue, id, token) => queue.RemoveAsync(id, token),
                "cancel it first"
            ),
            Signal(common),
            DropSignal(common),
            Pause(common),
            Resume(common),
            Limit(common),
            Purge(common),
            Schedules(common),
            Trigger(common),
        };

    private static Command List(CommandLineOptions common)
    {
        Argument<string?> queue = SomeQueue();
        Command command = new("list", "List jobs: in each queue the one that has changed last comes first") { queue };
        JobFilterOptions filter = new(command);
        Option<int> limit = command.Option<int>("--limit", "at most so many jobs; 0: all", usual: DefaultLimit);
        return OnQueues(common, command, queue, async (parsed, session, queues) =>
        {
            int most = parsed.GetValue(limit) is > 0 and < int.MaxValue and var given ? given : int.MaxValue - 1;
            List<JobInfo> jobs = [];
            foreach (JobQueue each in queues)
            {
                jobs.AddRange(
                    await each.ListAsync(filter.Read(parsed), session.CancellationToken)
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
            new("show", "Show a job with its data, failed attempts and timeline; exit code 3 when it is unknown"),
            writes: false,
            async (_, session, queue, id) =>
                JobTable.Write(
                    session.Data,
                    await RequireAsync(session, queue, id!),
                    await queue.ListStepsAsync(id!, session.CancellationToken)
                )
        );

    private static Command Export(CommandLineOptions common) =>
        OnJob(
            common,
            new("export", "Print the journal of a workflow as JSON, so that a test can replay it against new code"),
            writes: false,
            async (_, session, queue, id) =>
                session.Data.Line(
                    await queue.ExportJournalAsync(id!, session.CancellationToken) ?? throw NoSuchJob(queue, id!)
                )
        );

    /// <summary>
    /// Sets the action of a command that changes one job. If <paramref name="changeAll"/> is given, the user may give a
    /// filter in place of the id, to change all jobs that match.
    /// </summary>
    private static Command Change(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, JobQueue, string, CancellationToken, Task<bool>> change,
        string fix,
        Func<ParseResult, CommandSession, JobQueue, JobFilter, Task<long>>? changeAll = null
    )
    {
        JobFilterOptions? options = changeAll is null ? null : new(command);
        return OnJob(common, command, writes: true, ChangeAsync, needsId: options is null);

        async Task ChangeAsync(ParseResult parsed, CommandSession session, JobQueue queue, string? id)
        {
            JobFilter filter = options?.Read(parsed) ?? new();
            if (id is null == (filter == new JobFilter()))
            {
                throw CommandException.Usage(
                    "give either an id or a filter such as --state; nothing was changed",
                    "loom jobs list takes the same filters, and shows which jobs match"
                );
            }

            if (id is null)
            {
                long count = await changeAll!(parsed, session, queue, filter);
                await NoteLeftOutAsync(session, queue, filter, command.Name == "retry");
                session.Data.LineOrJson(
                    count.ToString(CultureInfo.InvariantCulture),
                    new JobChangeOutput(count > 0, count)
                );
            }
            else if (await change(parsed, queue, id, session.CancellationToken))
            {
                session.Data.LineOrJson("OK", new JobChangeOutput(Changed: true));
            }
            else
            {
                throw Unchanged(await RequireAsync(session, queue, id), fix);
            }
        }
    }

    private static CommandException Unchanged(JobDetails job, string fix) =>
        new(
            ExitCode.CompareFailed,
            $"the job {job.Info.Id} is {JobTable.Text(job.Info.State)}, and nothing was changed",
            fix
        );

    private static Command Terminate(CommandLineOptions common)
    {
        Command command = new("terminate", "End a job and its children by force, where a cancel does not end it");
        Option<bool> noUndo = new("--no-undo") { Description = "leave what its steps have done; this needs no worker" };
        command.Add(noUndo);
        return OnJob(common, command, writes: true, async (parsed, session, queue, id) =>
        {
            if (!await queue.TerminateAsync(id!, undo: !parsed.GetValue(noUndo), session.CancellationToken))
            {
                throw Unchanged(await RequireAsync(session, queue, id!), "it has ended; loom jobs remove forgets it");
            }

            session.Data.LineOrJson("OK", new JobChangeOutput(Changed: true));
        });
    }

    private static Command DropSignal(CommandLineOptions common)
    {
        Command command = new(
            "drop-signal",
            "Delete the unreadable signal for which a job is parked; send the right one first"
        );
        Argument<string> name = command.Argument<string>("name", "the signal's name, from the job's error");
        return Change(
            common,
            command,
            (parsed, queue, id, token) => queue.DropSignalAsync(id, parsed.GetRequiredValue(name), token),
            "loom jobs show names the signal, if the job is parked for one"
        );
    }

    private static Command Signal(CommandLineOptions common)
    {
        Command command = new(
            "signal",
            "Send a job a signal; each call is a new one, unless you give --deduplication-id"
        );
        Argument<string> kind = command.Argument<string>(
            "kind",
            "the [JobKind] of the signal's type, or else the type's full name"
        );
        Option<string?> key = new("--signal-key") { Description = "the key of the wait: for 'parcel/a#1', it is a" };
        Option<string?> deduplicationId = new("--deduplication-id")
        {
            Description = "the job ignores a second signal with this id",
        };
        command.Add(key);
        command.Add(deduplicationId);
        Argument<string> value = command.Argument<string>("value", "its value, as JSON");
        return OnJob(common, command, writes: true, async (parsed, session, queue, id) =>
        {
            ReadOnlyMemory<byte> json = Encoding.UTF8.GetBytes(parsed.GetRequiredValue(value));
            try
            {
                JsonDocument.Parse(json).Dispose();
                await RequireAsync(session, queue, id!);
                await queue.SignalJsonAsync(
                    id!,
                    parsed.GetRequiredValue(kind),
                    json,
                    new SignalOptions
                    {
                        Key = parsed.GetValue(key),
                        DeduplicationId = parsed.GetValue(deduplicationId),
                    },
                    session.CancellationToken
                );
            }
            catch (JsonException)
            {
                throw CommandException.Usage(
                    "the value is no JSON, and nothing was sent",
                    "put a text in double quotes"
                );
            }
            catch (ArgumentException exception) when (exception.ParamName == "kind")
            {
                throw CommandException.Usage(
                    "this is not a signal's kind",
                    "for the wait 'parcel/a#1', write: parcel --signal-key a"
                );
            }
            catch (ArgumentException exception) when (exception.ParamName == "key")
            {
                throw CommandException.Usage("this is not a signal's key", "loom jobs show says what the job awaits");
            }
            catch (ArgumentException exception) when (exception.ParamName == nameof(SignalOptions.DeduplicationId))
            {
                throw CommandException.Usage("this is not a deduplication id", "use 1 to 512 characters");
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.SignalRefused)
            {
                throw new CommandException(
                    ExitCode.CompareFailed,
                    refusal.Text,
                    "loom jobs show says what the job awaits",
                    LoomError.NameOf(refusal.Code)
                );
            }

            session.Data.LineOrJson("OK", new JobChangeOutput(Changed: true));
        });
    }

    private static Command Schedules(CommandLineOptions common)
    {
        Argument<string?> queue = SomeQueue();
        Command command = new("schedules", "List recurring jobs, and when each falls due next") { queue };
        return OnQueues(common, command, queue, async (parsed, session, queues) =>
        {
            List<(string, JobSchedule)> all = [];
            foreach (JobQueue each in queues)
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
        Func<ParseResult, CommandSession, JobQueue, string?, Task> action,
        bool needsId = true
    )
    {
        Argument<string> queue = new("queue") { Description = "the job's queue" };
        Argument<string?> id = new("id")
        {
            Arity = needsId ? ArgumentArity.ExactlyOne : ArgumentArity.ZeroOrOne,
            Description = needsId ? "the job's id" : "the job's id; without it, all jobs that match the options",
        };
        command.Arguments.Insert(0, queue);
        command.Arguments.Insert(1, id);
        return common.SetAction(command, async (parsed, session) =>
        {
            try
            {
                return await RunAsync(session, parsed.GetRequiredValue(queue), writes, jobs =>
                    action(parsed, session, jobs, parsed.GetValue(id))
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

    private static async Task<JobDetails> RequireAsync(CommandSession session, JobQueue queue, string id) =>
        await queue.GetAsync(id, session.CancellationToken) ?? throw NoSuchJob(queue, id);

    private static CommandException NoSuchJob(JobQueue queue, string id) =>
        new(
            ExitCode.NotFound,
            $"the queue {queue.Name} has no job {id}",
            "loom jobs list shows the jobs; one that is done is forgotten after an hour by default, or a week if a caller chose its id"
        );

    /// <summary>Sets an action that reads queues: the one that the user has named, or else all of them.</summary>
    private static Command OnQueues(
        CommandLineOptions common,
        Command command,
        Argument<string?> only,
        Func<ParseResult, CommandSession, JobQueue[], Task<int>> action
    ) => common.SetAction(command, (parsed, session) => session.Client.ReadAsync<int>(async store =>
            {
                IReadOnlyList<string> names = parsed.GetValue(only) is { } name
                    ? [name]
                    : await JobQueue.ListNamesAsync(store, session.CancellationToken);
                return await action(parsed, session, [.. names.Select(each => Queue(store, each))]);
            }));

    private static Task<int> RunAsync(CommandSession session, string queue, bool writes, Func<JobQueue, Task> action)
    {
        return writes ? session.Client.WriteAsync(OnStoreAsync) : session.Client.ReadAsync(OnStoreAsync);

        async Task<int> OnStoreAsync(LoomClient store)
        {
            await action(Queue(store, queue));
            return ExitCode.Ok;
        }
    }

    private static JobQueue Queue(ILoomStore store, string name)
    {
        try
        {
            return new JobQueue(store, name);
        }
        catch (ArgumentException)
        {
            throw CommandException.Usage($"'{name}' is not a queue's name", "loom jobs list shows the queues");
        }
    }
}
