using System.Text;
using Loom.Jobs;

namespace Loom.Server.Demo;

/// <summary>
/// The job worker of the demo. It runs inside each node, so that it dies and freezes with its node, and it uses the
/// library as any application that embeds Loom would. A task has three steps, and each step commits a record together
/// with its own completion.
/// </summary>
internal static class DemoWorker
{
    public const string Queue = "tasks";
    public const string Kind = "install";
    private const int MaxTries = 50;

    public static readonly IReadOnlyList<string> Steps = ["create", "configure", "start"];

    /// <summary>It is far shorter than the default, so that even the shortest demo shows a takeover.</summary>
    private static readonly TimeSpan SilenceTimeout = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Runs the worker until the store closes.</summary>
    public static async Task RunAsync(ILoomReplica store, ILoggerFactory logs)
    {
        JobWorkerOptions options = new()
        {
            MaxConcurrency = 5,
            SilenceTimeout = SilenceTimeout,
            RepeatedCrashDelay = StepTime,
            LoggerFactory = logs,
        };
        await new JobQueue(store, Queue)
            .RunWorkerAsync((job, _) => job.RunWorkflowAsync(workflow => WorkAsync(store, job.Info, workflow)), options)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task WorkAsync(ILoomReplica store, JobInfo claim, WorkflowContext job)
    {
        string worker = claim.Worker!;
        string cluster = Encoding.UTF8.GetString(job.Payload.Span);
        byte[] task = Bytes("tasks/" + job.Id);
        byte[] Status(string status) => DemoDocuments.Task(job.Id, cluster, status, worker, claim.Takeovers + 1);
        foreach (string step in Steps)
        {
            await job.StepAsync(step, _ => StepAsync(step));
        }

        job.CommitWithCompletion(t =>
        {
            t.Put(task, Status("COMPLETE"));
            t.Put(Bytes("nodes/" + job.Id), DemoDocuments.Node(job.Id, cluster, "ACTIVE", Random.Shared));
        });

        // This step is careless on purpose. It ignores its token and a refusal, so only the fence stops it after a
        // takeover.
        async Task StepAsync(string step)
        {
            await Task.Delay(StepTime, CancellationToken.None);
            try
            {
                await InsistAsync(() => job.Fenced.PutAsync(task, Status("RUNNING")));
            }
            catch (FenceLostException)
            {
                await InsistAsync(() =>
                    store.PutAsync(Bytes($"refused/{job.Id}/{job.FencingToken.Revision}"), Bytes(worker))
                );
            }

            job.CommitWithStep(t => t.Put(Bytes($"steps/{job.Id}/{step}"), Bytes(worker)));
        }
    }

    /// <summary>
    /// Retries a write that was not applied. That happens when a frozen node wakes up, and has no leader for a moment.
    /// </summary>
    private static async Task InsistAsync<T>(Func<Task<T>> write)
    {
        for (int tries = 1; ; tries++)
        {
            try
            {
                await write();
                return;
            }
            catch (LoomException exception)
                when (exception is { Outcome: WriteOutcome.NotApplied } and not FenceLostException && tries < MaxTries)
            {
                await Task.Delay(100);
            }
        }
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
