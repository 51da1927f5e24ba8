using System.Globalization;
using System.Text.Json;
using Loom.Bench.Cluster;
using Loom.Jobs;

namespace Loom.Bench.Jobs;

/// <summary>
/// One process that embeds a member and runs jobs. One line comes in, and one goes out: the response as JSON, or
/// <see cref="Failed"/> and the reason.
/// </summary>
internal sealed class JobsNode(ILoomReplica store)
{
    public const string Role = "jobs-node";
    public const string Failed = "failed: ";

    private readonly TakeoverJobs takeover = new(store);
    private MemberLoad? load;

    private MemberLoad Load => load ?? throw new InvalidOperationException("No load was started.");

    /// <summary>Arguments: those of <see cref="LibraryNode"/>.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        await using ILoomReplica store = await LibraryNode.OpenAsync(args);
        JobsNode node = new(store);
        Console.WriteLine("started");

        // Reading the console blocks a thread, and the store needs those of the pool.
        while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } line)
        {
            try
            {
                Console.WriteLine(line == "leader" ? node.Leads() : JsonSerializer.Serialize(await node.DoAsync(line)));
            }
            catch (Exception exception)
            {
                Console.WriteLine(Failed + exception.ToString().ReplaceLineEndings(" "));
            }
        }

        return 0;
    }

    /// <summary>The keys of a range, counted by a linearizable read.</summary>
    public static async Task<long> CountAsync(ILoomReplica store, KeyRange range) =>
        (await store.RangeAsync(new RangeQuery(range) { CountOnly = true }, ReadConsistency.Linearizable)).TotalCount;

    /// <summary>The jobs that wait or run.</summary>
    public static async Task<long> OpenAsync(JobQueue jobs)
    {
        JobQueueStatus status = await jobs.GetStatusAsync();
        return status.Waiting + status.Running;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private string Leads() => store.Status.Raft.Role == ReplicaRole.Leader ? "yes" : "no";

    private async Task<object> DoAsync(string line)
    {
        switch (line.Split(' '))
        {
            case ["start", var queue, var workers, var places, var steps]:
                load = new MemberLoad(store, queue, Number(workers), Number(places), bool.Parse(steps));
                return true;
            case ["fill", var queue, var count]:
                await WaitingJobs.FillAsync(new(store, queue), Number(count));
                return true;
            case ["drain", var queue, var workers, var count]:
                return await WaitingJobs.DrainAsync(new(store, queue), Number(workers), Number(count));
            case ["applied"]:
                await store.ReadBarrierAsync();
                return store.Status.Raft.AppliedIndex;
            case ["sample"]:
                return Load.Sample();
            case ["stop-producers"]:
                return await Load.StopProducersAsync();
            case ["stop-workers"]:
                return await Load.StopWorkersAsync();
            case ["hold", var count]:
                await takeover.HoldAsync(Number(count));
                return true;
            case ["take-over"]:
                takeover.StartWorker();
                return true;
            case ["finished"]:
                return takeover.Finished();
            case ["audit", var count]:
                return await takeover.AuditAsync(Number(count));
            default:
                throw new InvalidOperationException($"The command '{line}' is unknown.");
        }
    }
}
