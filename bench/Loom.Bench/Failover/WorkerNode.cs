using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Loom.Jobs;
using Loom.TestSupport;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Loom.Bench.Failover;

/// <summary>A queue with one job that never ends.</summary>
/// <param name="Store">What its workers run on: member, observer or client.</param>
/// <param name="Home">The datacenter whose worker gets the job first.</param>
/// <param name="Silence">The workers' silence timeout in ms, or 0 for the default.</param>
internal sealed record LabQueue(string Store, int Home, int Silence);

/// <summary>A handler has started, or was cancelled. All processes share the clock of the timestamp.</summary>
internal sealed record HandlerEvent(LabQueue Queue, int Site, bool IsStart, int Attempts, long Timestamp);

/// <summary>
/// An application with job workers in the <see cref="Laboratory"/>. On host 1 it embeds a voter and serves clients. On
/// host 2 it has an observer and a client. It responds to each line with the events of its handlers so far.
/// </summary>
internal sealed class WorkerNode(int site, Dictionary<string, ILoomStore> stores)
{
    public const string Role = "worker-node";

    private readonly ConcurrentQueue<HandlerEvent> events = new();
    private readonly List<Task> workers = [];

    /// <summary>Arguments: directory, datacenter and host.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        int site = Number(args[1]);
        WorkerNode node = new(
            site,
            args[2] == "1" ? await OpenMemberAsync(args[0], site) : await OpenFleetAsync(args[0], site)
        );

        // Reading the console blocks a thread, and the store needs those of the pool.
        while (await Task.Factory.StartNew(Console.ReadLine, TaskCreationOptions.LongRunning) is { } line)
        {
            await node.DoAsync(line);
            Console.WriteLine(JsonSerializer.Serialize(node.events));
        }

        return 0;
    }

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>Clients call over the network of the datacenters, so they meet its delays and faults too.</summary>
    private static string ClientUrl(int site) => $"http://{new Uri(Laboratory.PeerUrl(site)).Host}:2379";

    private static async Task<Dictionary<string, ILoomStore>> OpenMemberAsync(string directory, int site)
    {
        IEnumerable<string> members = LabCluster.Sites.Select(one =>
            $"n{one}@{Laboratory.Datacenter(one)}={Laboratory.PeerUrl(one)}"
        );
        WebApplicationBuilder builder = WebApplication.CreateBuilder([
            "hostBuilder:reloadConfigOnChange=false",
            $"Kestrel:Endpoints:Loom:Url={ClientUrl(site)}",
            $"Loom:Name=n{site}",
            "Loom:TrustedNetwork=true",
            $"Loom:DataDirectory={directory}",
            $"Loom:InitialCluster={string.Join(',', members)}",
        ]);
        builder.Logging.ClearProviders();
        builder.Services.AddLoom(builder.Configuration.GetSection("Loom")).AddClientEndpoint();
        WebApplication app = builder.Build();
        app.MapLoom();
        await app.StartAsync();
        return new() { ["member"] = app.Services.GetRequiredService<ILoomReplica>() };
    }

    private static async Task<Dictionary<string, ILoomStore>> OpenFleetAsync(string directory, int site)
    {
        int[] nearFirst = [.. LabCluster.Sites.Select(one => (site + one) % 3)];
        string datacenter = Laboratory.Datacenter(site);
        LoomOptions observer = new()
        {
            Datacenter = datacenter,
            DataDirectory = directory,
            TrustedNetwork = true,
            Seeds = [.. nearFirst.Select(Laboratory.PeerUrl)],
        };
        LoomClientOptions client = new() { Datacenter = datacenter, Endpoints = [.. nearFirst.Select(ClientUrl)] };
        return new() { ["observer"] = await LoomStore.OpenAsync(observer), ["client"] = new LoomClient(client) };
    }

    /// <summary>Runs a job, so that the trial does not measure the compiler.</summary>
    private static async Task WarmUpAsync(ILoomStore store)
    {
        await Wait.UntilAsync(async () => (await store.GetInfoAsync()).HasQuorum);
        JobQueue jobs = new(store, $"warm-{Guid.NewGuid():N}");
        using CancellationTokenSource stop = new();
        Task working = jobs.RunWorkerAsync((_, _) => Task.CompletedTask, null, stop.Token);
        await jobs.WaitForCompletionAsync(await jobs.EnqueuePlainAsync());
        await stop.CancelAsync();
        await working;
    }

    private static async Task HandOverAsync(ILoomReplica leader, string name)
    {
        if (
            leader.Cluster.Members.FirstOrDefault(peer => peer.Name == name) is { } next
            && next.Id != leader.Status.Raft.MemberId
        )
        {
            await leader.Cluster.TransferLeadershipAsync(next.Id);
        }
    }

    private async Task DoAsync(string line)
    {
        // A worker that has failed must not look like a quiet one.
        await Task.WhenAll(workers.Where(worker => worker.IsCompleted));
        switch (line.Split(' '))
        {
            case ["warm-up"]:
                await Task.WhenAll(stores.Values.Select(WarmUpAsync));
                break;
            case ["hand-over", var name]
                when stores.GetValueOrDefault("member") is ILoomReplica { Status.Raft.Role: ReplicaRole.Leader } member:
                await HandOverAsync(member, name);
                break;
            case ["work", var home, var silence]:
                await Task.WhenAll(stores.Keys.Select(store => WorkAsync(new(store, Number(home), Number(silence)))));
                break;
            default:
                break;
        }
    }

    private async Task WorkAsync(LabQueue queue)
    {
        JobQueue jobs = new(stores[queue.Store], $"{queue.Store}-{queue.Home}-{queue.Silence}");
        JobWorkerOptions options = new();
        if (queue.Silence > 0)
        {
            options.SilenceTimeout = TimeSpan.FromMilliseconds(queue.Silence);
        }

        workers.Add(jobs.RunWorkerAsync((job, token) => HandleAsync(queue, job, token), options));
        if (queue.Home == site)
        {
            await jobs.EnqueuePlainAsync();
            await Wait.UntilAsync(() => events.Any(one => one.Queue == queue));
        }
    }

    private async Task HandleAsync(LabQueue queue, JobContext job, CancellationToken token)
    {
        events.Enqueue(new(queue, site, IsStart: true, job.Info.Attempts, Stopwatch.GetTimestamp()));
        try
        {
            await Task.Delay(Timeout.Infinite, token);
        }
        finally
        {
            events.Enqueue(new(queue, site, IsStart: false, job.Info.Attempts, Stopwatch.GetTimestamp()));
        }
    }
}
