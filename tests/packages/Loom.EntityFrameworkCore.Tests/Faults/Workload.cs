using System.Text.Json;
using Loom.Jobs;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Loom.EntityFrameworkCore.Tests.Faults;

/// <summary>
/// The application that <see cref="WorkloadServer"/> starts: this assembly as a program. It reads commands from its input,
/// and prints each call before it begins and after it has ended. So the test knows all calls, also those of a killed process.
/// </summary>
internal sealed class Workload(IDbContextFactory<Books> contexts, ILoomReplica store, string process)
{
    /// <summary>After the command "rush", the workers begin this many calls without a pause, so that a fault hits some.</summary>
    public const int RushedCalls = 120;

    /// <summary>Leaves the processor to servers that start, and keeps the tables small while a test waits for a lease to end.</summary>
    private static readonly TimeSpan Pace = TimeSpan.FromMilliseconds(300);

    private readonly JobQueue jobs = store.Jobs("greetings");
    private int calls;
    private volatile int lastRushedCall;
    private volatile bool isStopping;

    public static async Task Main(string[] args)
    {
        if (args is ["copy", string file, string data, string stage])
        {
            await Copying.CopyCrashTests.CopyAsync(file, data, Enum.Parse<LoomCopyStage>(stage));
            return;
        }

        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { Args = args });
        builder.Logging.AddFilter("Microsoft", LogLevel.None).AddSimpleConsole(log => log.SingleLine = true);
        builder.Logging.AddConsole(log => log.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom"));
        builder.Services.AddDbContextFactory<Books>((s, o) => o.UseLoom(s.GetRequiredService<ILoomStore>()));
        using IHost host = builder.Build();
        Workload workload = ActivatorUtilities.CreateInstance<Workload>(
            host.Services,
            builder.Configuration["Process"]!
        );

        // The input closes when the test ends in any way, so no server is left behind.
        new Thread(workload.Obey) { IsBackground = true }.Start();
        await workload.PrepareAsync();
        await host.StartAsync();
        await Console.Error.WriteLineAsync("ready:");
        await host.WaitForShutdownAsync();
    }

    private static Outcome? OutcomeOf(Exception error) =>
        error switch
        {
            DbUpdateConcurrencyException => Outcome.Refused,
            DbUpdateException { InnerException: { } cause } => OutcomeOf(cause),
            LoomDbException { SqlState: LoomSqlStates.TransactionResolutionUnknown } => Outcome.Unknown,
            LoomDbException { IsTransient: true } or LoomDbException { SqlState: LoomSqlStates.ForeignKeyViolation } =>
                Outcome.Refused,
            _ => null,
        };

    private static async Task<long?> OldParentAsync(Books db) =>
        await db.Parents.OrderBy(one => one.Id).Select(one => one.Id).Take(2).ToArrayAsync() is [_, ..] oldest
            ? Random.Shared.GetItems(oldest, 1)[0]
            : null;

    private static async Task TransferAsync(Books db, Books.Mark mark)
    {
        Books.Account[] accounts = await db.Accounts.ToArrayAsync();
        if (accounts.Length != Books.AccountCount || accounts.Sum(one => one.Balance) != 0)
        {
            throw new InvalidOperationException("A query has seen a part of a transfer.");
        }

        Random.Shared.Shuffle(accounts);
        (mark.Subject, mark.Payee) = (accounts[0].Id, accounts[1].Id);
        accounts[0].Balance--;
        accounts[0].Version++;
        accounts[1].Balance++;
        accounts[1].Version++;
        await db.SaveChangesAsync();
    }

    private static async Task InvoiceAsync(Books db, Books.Mark mark, Func<Task>? whileLocked)
    {
        await using IDbContextTransaction transaction = await db.Database.BeginTransactionAsync();
        IQueryable<Books.Counter> counter = db.Counters.Where(one => one.Id == Books.InvoiceCounter);
        await counter.ExecuteUpdateAsync(set => set.SetProperty(one => one.Value, one => one.Value + 1));
        mark.Subject = await counter.Select(one => one.Value).SingleAsync();
        await db.SaveChangesAsync();
        await (whileLocked?.Invoke() ?? Task.CompletedTask);
        await transaction.CommitAsync();
    }

    private async Task PrepareAsync()
    {
        await using Books db = await contexts.CreateDbContextAsync();
        await db.Database.MigrateAsync();
        await UntilServedAsync(async fresh =>
        {
            if (await fresh.Counters.FindAsync(process) is null)
            {
                fresh.Counters.Add(new() { Id = process });
                await fresh.SaveChangesAsync();
            }
        });
    }

    /// <summary>Runs each command beside the others, and answers with a line that begins with the command.</summary>
    private void Obey()
    {
        Task workers = Task.CompletedTask;
        Task<Outcome>? holder = null;
        TaskCompletionSource release = new();
        while (Console.ReadLine() is { } command)
        {
            _ = AnswerAsync(command);
        }

        Environment.Exit(1);

        async Task AnswerAsync(string command)
        {
            try
            {
                Console.WriteLine($"{command} {await RunAsync(command)}");
            }
            catch (Exception error)
            {
                Console.WriteLine($"bug {error.ToString().ReplaceLineEndings(" | ")}");
            }
        }

        async Task<object> RunAsync(string command)
        {
            switch (command)
            {
                case "leads":
                    return store.Status.IsLeader;
                case "work":
                    workers = Task.WhenAll(Enum.GetValues<Work>().Select(work => Task.Run(() => RepeatAsync(work))));
                    return true;
                case "rush":
                    lastRushedCall = Volatile.Read(ref calls) + RushedCalls;
                    return true;
                case "rest":
                    isStopping = true;
                    await workers;
                    return true;
                case "hold":
                    release = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    TaskCompletionSource holds = new(TaskCreationOptions.RunContinuationsAsynchronously);
                    do
                    {
                        holder = CallAsync(Work.Invoice, () =>
                        {
                            holds.SetResult();
                            return release.Task;
                        });
                    } while (await Task.WhenAny(holds.Task, holder) == holder);
                    return true;
                case "commit":
                    release.SetResult();
                    return await holder!;
                default:
                    string json = "";
                    await UntilServedAsync(async db => json = JsonSerializer.Serialize(await ReadAllAsync(db)));
                    return json;
            }
        }
    }

    private async Task UntilServedAsync(Func<Books, Task> call)
    {
        while (true)
        {
            try
            {
                await using Books db = await contexts.CreateDbContextAsync();
                await call(db);
                return;
            }
            catch (Exception error) when (OutcomeOf(error) is not null || error is LoomException { IsTransient: true })
            {
                await Task.Delay(Pace);
            }
        }
    }

    private async Task RepeatAsync(Work work)
    {
        while (!isStopping)
        {
            await CallAsync(work);

            // A short pause ends soon after a rush has begun.
            for (int part = 0; part < 10 && Volatile.Read(ref calls) >= lastRushedCall; part++)
            {
                await Task.Delay(Pace / 10);
            }
        }
    }

    private async Task<Outcome> CallAsync(Work work, Func<Task>? whileLocked = null)
    {
        string call = $"{process}/{Interlocked.Increment(ref calls)}";
        Console.WriteLine($"call {call} {work} {Outcome.Unknown} unanswered");
        (Outcome outcome, string reason) = (Outcome.Refused, "idle");
        try
        {
            await using Books db = await contexts.CreateDbContextAsync();
            if (await WriteAsync(db, new() { Call = call, Work = work }, whileLocked))
            {
                (outcome, reason) = (Outcome.Acknowledged, "done");
            }
        }
        catch (Exception error)
        {
            outcome = OutcomeOf(error) ?? Outcome.Unknown;
            reason = ((error as LoomDbException) ?? (error.InnerException as LoomDbException))?.SqlState ?? "stale";
            if (OutcomeOf(error) is null)
            {
                Console.WriteLine($"bug {work}: {error.ToString().ReplaceLineEndings(" | ")}");
            }
        }

        Console.WriteLine($"call {call} {work} {outcome} {reason}");
        return outcome;
    }

    /// <returns>False if there was no parent to work on.</returns>
    private async Task<bool> WriteAsync(Books db, Books.Mark mark, Func<Task>? whileLocked)
    {
        if (mark.Work == Work.Count)
        {
            int count = await db
                .Counters.Where(one => one.Id == Books.SharedCounter || one.Id == process)
                .ExecuteUpdateAsync(set => set.SetProperty(one => one.Value, one => one.Value + 1));
            return count == 2 ? true : throw new InvalidOperationException($"ExecuteUpdate has changed {count} rows.");
        }

        db.Marks.Add(mark);
        switch (mark.Work)
        {
            case Work.Transfer:
                await TransferAsync(db, mark);
                return true;
            case Work.Invoice:
                await InvoiceAsync(db, mark, whileLocked);
                return true;
            case Work.AddFamily:
                Books.Parent parent = new() { Call = mark.Call };
                parent.Children.AddRange([new() { Call = mark.Call }, new() { Call = mark.Call }]);
                db.Parents.Add(parent);
                await db.SaveChangesAsync(t => t.Enqueue(jobs, new Greeting(mark.Call, parent.Id)));
                return true;
        }

        if (await OldParentAsync(db) is not { } old)
        {
            return false;
        }

        mark.Subject = old;
        if (mark.Work == Work.AddChild)
        {
            db.Children.Add(new() { ParentId = old, Call = mark.Call });
        }
        else
        {
            db.Parents.Remove(new() { Id = old, Call = "" });
        }

        await db.SaveChangesAsync();
        return true;
    }

    private async Task<Contents> ReadAllAsync(Books db)
    {
        db.ChangeTracker.QueryTrackingBehavior = QueryTrackingBehavior.NoTracking;
        string[] ids = await jobs.ListAsync().Select(job => job.Id).ToArrayAsync();
        JobDetails?[] queued = await Task.WhenAll(ids.Select(id => jobs.GetAsync(id)));
        return new(
            await db.Marks.OrderBy(one => one.Id).ToArrayAsync(),
            await db.Parents.OrderBy(one => one.Id).ToArrayAsync(),
            await db.Children.OrderBy(one => one.Id).ToArrayAsync(),
            await db.Accounts.OrderBy(one => one.Id).ToArrayAsync(),
            await db.Counters.OrderBy(one => one.Id).ToArrayAsync(),
            [.. queued.Select(job => job!.GetPayload<Greeting>())]
        );
    }
}
