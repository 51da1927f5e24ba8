using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Loom.Bench.Cluster;
using Loom.Jobs;
using Loom.TestSupport;

namespace Loom.Bench.Failover;

/// <summary>A handler has started. All processes share the clock of the timestamp.</summary>
internal sealed record JobStart(string Queue, long Timestamp);

/// <summary>
/// A voter or an observer of <see cref="JobPauseRun"/>, with workers whose jobs never end. It responds to each line with
/// the starts of its handlers so far.
/// </summary>
internal sealed class PauseNode(ILoomStore store, JobWorkerOptions options)
{
    public const string Role = "pause-node";
    public const int Voters = 3;

    private readonly ConcurrentQueue<JobStart> starts = new();
    private readonly List<Task> workers = [];

    /// <summary>Arguments: the silence timeout in ms or 0, the directory, the node's number, and the voters' ports.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        JobWorkerOptions options = new();
        if (Program.Numbers(args[0]) is [> 0 and var silence])
        {
            options.SilenceTimeout = TimeSpan.FromMilliseconds(silence);
        }

        PauseNode node = new(await OpenAsync(args[1..]), options);

        // Reading the console blocks a thread, and the store needs those of the pool.
        while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } line)
        {
            await node.DoAsync(line);
            Console.WriteLine(JsonSerializer.Serialize(node.starts));
        }

        return 0;
    }

    private static async Task<ILoomStore> OpenAsync(string[] args)
    {
        if (Program.Numbers(args[1])[0] < Voters)
        {
            return await LibraryNode.OpenAsync(args);
        }

        return await LoomStore.OpenAsync(
            new LoomOptions
            {
                DataDirectory = args[0],
                Seeds = [.. Program.Numbers(args[2]).Select(port => $"http://127.0.0.1:{port}")],
            }
        );
    }

    private async Task DoAsync(string line)
    {
        // A worker that has failed must not look like a quiet one.
        await Task.WhenAll(workers.Where(worker => worker.IsCompleted));
        switch (line.Split(' '))
        {
            case ["ready"]:
                await Wait.UntilAsync(async () => (await store.GetInfoAsync()).HasQuorum);
                break;
            case ["write"]:
                await Wait.UntilAsync(TryWriteAsync);
                break;
            case ["work", var queue]:
                Work(queue);
                break;
            case ["hold", var queue]:
                Work(queue);
                await store.Jobs(queue).EnqueuePlainAsync();
                await Wait.UntilAsync(() => starts.Any(start => start.Queue == queue));
                break;
            default:
                break;
        }
    }

    private async Task<bool> TryWriteAsync()
    {
        try
        {
            await store.PutAsync("in-touch", "");
            return true;
        }
        catch (LoomException error) when (error.MayRetryIfIdempotent)
        {
            return false;
        }
    }

    private void Work(string queue)
    {
        workers.Add(store.Jobs(queue).RunWorkerAsync(HandleAsync, options));

        Task HandleAsync(JobContext job, CancellationToken token)
        {
            starts.Enqueue(new(queue, Stopwatch.GetTimestamp()));
            return Task.Delay(Timeout.Infinite, token);
        }
    }
}
