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

    /// <summary>Shorter than the default of 8 s, so that the shortest demo shows a takeover.</summary>
    public static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan StepTime = TimeSpan.FromMilliseconds(500);

    /// <summary>Ends with the store.</summary>
    public static async Task RunAsync(ILoomStore store, ILoggerFactory logs)
    {
        JobWorkerOptions options = new()
        {
            Concurrency = 3,
            TimeToLive = TimeToLive,
            LoggerFactory = logs,
        };
        await new LoomJobs(store, Queue)
            .RunAsync((job, _) => WorkAsync(store, job), options)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>It is careless on purpose, and never looks at its token: only the fence stops it after a takeover.</summary>
    private static async Task WorkAsync(ILoomStore store, JobClaim job)
    {
        string worker = job.Info.Worker!;
        try
        {
            int done = job.Progress.IsEmpty ? 0 : int.Parse(job.Progress.Span, CultureInfo.InvariantCulture);
            for (int step = done + 1; step <= Steps; step++)
            {
                await Task.Delay(StepTime);
                byte[] key = Bytes($"steps/{job.Id}/{step}");
                await job.HeartbeatAsync(Bytes($"{step}"), t => t.Put(key, Bytes(worker)));
            }

            string cluster = Encoding.UTF8.GetString(job.Payload.Span);
            await job.CompleteAsync(t =>
                t.Put(
                        Bytes("tasks/" + job.Id),
                        DemoDocuments.Task(job.Id, cluster, "COMPLETE", worker, job.Info.Attempts)
                    )
                    .Put(Bytes("nodes/" + job.Id), DemoDocuments.Node(job.Id, cluster, "ACTIVE", Random.Shared))
            );
        }
        catch (FenceLostException)
        {
            await store.PutAsync(Bytes($"refused/{job.Id}/{job.Token.Revision}"), Bytes(worker));
            throw;
        }
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
