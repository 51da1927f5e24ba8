using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Loom.Jobs;

/// <summary>The handlers that a host has for one queue. They share one worker.</summary>
internal sealed class QueueHandlers(string queue, string? store = null)
{
    private readonly Dictionary<string, Func<IServiceProvider, JobContext, CancellationToken, Task>> byKind = [];

    /// <summary>The key of the queue's <see cref="JobQueue"/> among the services.</summary>
    public string ServiceKey => store is null ? queue : $"{store}/{queue}";

    public JobWorkerOptions Options { get; } = new();

    public IReadOnlyCollection<string> Kinds => byKind.Keys;

    /// <summary>The version of each workflow, by its kind.</summary>
    public Dictionary<string, int> Versions { get; } = [];

    /// <summary>
    /// Checks that run when the host is built. Each throws if the constructor of a workflow needs a scoped service.
    /// </summary>
    public List<Action> Checks { get; } = [];

    public void Add(string kind, Func<IServiceProvider, JobContext, CancellationToken, Task> handler)
    {
        if (!byKind.TryAdd(kind, handler))
        {
            throw new InvalidOperationException(
                $"The queue {queue} has a handler for the kind '{kind}' already. Remove one, or give its payload another [JobKind]."
            );
        }
    }

    /// <summary>
    /// Checks the constructors of the workflows (<see cref="Checks"/>), and returns the options for the queue's worker.
    /// It adds the kinds of job that the host handles, the host's logging, and the <c>OnDeadAsync</c> of each
    /// middleware.
    /// </summary>
    public JobWorkerOptions OptionsIn(IServiceProvider services)
    {
        Checks.ForEach(check => check());
        JobWorkerOptions options = Options.Checked();
        options.Kinds = Kinds;
        options.WorkflowVersions = Versions;
        options.Schedules = [.. services.GetKeyedServices<HostSchedule>((store, queue))];
        options.LoggerFactory ??= services.GetService<ILoggerFactory>();
        options.OnDead = async (job, token) =>
        {
            await (Options.OnDead?.Invoke(job, token) ?? Task.CompletedTask).ConfigureAwait(false);
            AsyncServiceScope scope = services.CreateAsyncScope();
            await using (scope.ConfigureAwait(false))
            {
                foreach (IJobMiddleware middleware in scope.ServiceProvider.GetServices<IJobMiddleware>())
                {
                    await middleware.OnDeadAsync(job, token).ConfigureAwait(false);
                }
            }
        };
        return options;
    }

    /// <summary>Runs the handler for a job's kind, inside all middlewares and in a new scope of services.</summary>
    public async Task RunAsync(IServiceProvider services, JobContext job, CancellationToken token)
    {
        AsyncServiceScope scope = services.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            job.Services = services;
            Func<Task> run = () => byKind[job.Held.Record.Kind!](scope.ServiceProvider, job, token);
            foreach (IJobMiddleware middleware in scope.ServiceProvider.GetServices<IJobMiddleware>().Reverse())
            {
                Func<Task> inner = run;
                run = () => middleware.RunAsync(job, inner, token);
            }

            await run().ConfigureAwait(false);
        }
    }
}
