using System.Globalization;
using System.Text;
using Loom.Store;

namespace Loom.Server.Demo;

/// <summary>
/// The worker inside each node of the demo, so that it dies and freezes with its node. It uses the library as any
/// application that embeds Loom would. A task has three steps; each is written together with the job's progress.
/// </summary>
internal static class DemoWorker
{
    public const string Queue = "tasks";
    public const int Steps = 3;
    private const int MaxTries = 50;

    /// <summary>Shorter than the default of 8 s, so that the shortest demo shows a takeover.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Ends with the store.</summary>
    public static async Task RunAsync(ILoomReplica store, ILoggerFactory logs)
    {
        JobWorkerOptions options = new()
        {
            Concurrency = 3,
            TimeToLive = TimeToLive,
            TakeoverDelay = StepTime,
            LoggerFactory = logs,
        };
        await new LoomJobs(store, Queue)
            .RunAsync((job, _) => WorkAsync(store, job), options)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>It is careless on purpose, and never looks at its token: only the fence stops it after a takeover.</summary>
    private static async Task WorkAsync(ILoomReplica store, JobClaim job)
    {
        string worker = job.Info.Worker!;
        try
        {
            int done = job.Progress.IsEmpty ? 0 : int.Parse(job.Progress.Span, CultureInfo.InvariantCulture);
            for (int step = done + 1; step <= Steps; step++)
            {
                await Task.Delay(StepTime);
                byte[] key = Bytes($"steps/{job.Id}/{step}");
                await InsistAsync(() => job.HeartbeatAsync(Bytes($"{step}"), t => t.Put(key, Bytes(worker))));
            }

            string cluster = Encoding.UTF8.GetString(job.Payload.Span);
            await InsistAsync(() =>
                job.CompleteAsync(t =>
                    t.Put(
                            Bytes("tasks/" + job.Id),
                            DemoDocuments.Task(job.Id, cluster, "COMPLETE", worker, job.Info.Attempts)
                        )
                        .Put(Bytes("nodes/" + job.Id), DemoDocuments.Node(job.Id, cluster, "ACTIVE", Random.Shared))
                )
            );
        }
        catch (FenceLostException)
        {
            await InsistAsync(() => store.PutAsync(Bytes($"refused/{job.Id}/{job.Token.Revision}"), Bytes(worker)));
            throw;
        }
    }

    /// <summary>A node that wakes up has no leader for a moment. Its writes are not applied then, and can be repeated.</summary>
    private static async Task InsistAsync<T>(Func<ValueTask<T>> write)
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
