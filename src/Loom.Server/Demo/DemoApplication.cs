using System.Diagnostics;
using System.IO.Hashing;
using System.Text;
using Loom.Jobs;

namespace Loom.Server.Demo;

/// <summary>
/// The demo's application in one datacenter, which keeps no state of its own. It creates provisioning clusters with
/// their tasks and jobs in one transaction, saves sessions, and reads lists and documents from its local replica.
/// <see cref="DemoWorker"/> runs the jobs.
/// </summary>
/// <remarks>Its client calls a local node, and one of another datacenter while the local ones are dead.</remarks>
internal sealed class DemoApplication : IAsyncDisposable
{
    private const int Writers = 3;
    private const int Readers = 2;

    /// <summary>
    /// The time between two new clusters of one application. Jobs take a fixed time, so their number must not grow with
    /// the machine's speed. At this pace they keep most workers busy, and leave no backlog for the audit to wait for.
    /// </summary>
    private static readonly TimeSpan ClusterInterval = TimeSpan.FromSeconds(1);

    private readonly DemoCluster cluster;
    private readonly DemoLedger ledger;
    private readonly LoomClient client;
    private readonly JobQueue jobs;
    private readonly string site;
    private readonly int seed;
    private long nextId;
    private long lastCreation;

    public DemoApplication(DemoCluster cluster, string site, DemoLedger ledger, int seed)
    {
        this.cluster = cluster;
        this.site = site;
        this.ledger = ledger;
        this.seed = seed;
        client = new LoomClient(
            new LoomClientOptions { Endpoints = [.. cluster.Nodes.Select(node => node.Endpoint)], Datacenter = site }
        );
        jobs = client.Jobs(DemoWorker.Queue);
    }

    public string Datacenter => site;

    public ILoomStore Store => client;

    /// <summary>The name of the node that the client calls now. It is empty while the client looks for one.</summary>
    public string Server =>
        client.Calls.Shared.Servers.Server is { Url: var url }
            ? cluster.Nodes.FirstOrDefault(node => new Uri(node.Endpoint) == url)?.Name ?? ""
            : "";

    /// <summary>Whether the application is paused, and makes no calls.</summary>
    public bool Paused { get; set; }

    public Task RunAsync(CancellationToken token)
    {
        List<Task> loops = [LoopAsync(new Random(seed + 200), (_, stop) => ReadNewestAsync(stop), 3, token)];
        loops.AddRange(
            Enumerable.Range(0, Writers).Select(i => LoopAsync(new Random(seed + i), WriteAsync, 12, token))
        );
        loops.AddRange(
            Enumerable.Range(0, Readers).Select(i => LoopAsync(new Random(seed + 100 + i), ReadAsync, 3, token))
        );
        return Task.WhenAll(loops);
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();

    /// <summary>
    /// Calls <paramref name="step"/>, one action of the demo's application, again and again until the token is
    /// cancelled. It pauses between the calls, so that two cores can carry six nodes and three applications.
    /// </summary>
    private async Task LoopAsync(
        Random random,
        Func<Random, CancellationToken, Task> step,
        int pauseMilliseconds,
        CancellationToken token
    )
    {
        while (!token.IsCancellationRequested)
        {
            if (Paused)
            {
                await Task.Delay(50, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            try
            {
                await step(random, token);
            }
            catch (OperationCanceledException) when (token.IsCancellationRequested)
            {
                return;
            }
            catch (OutcomeUnknownException)
            {
                ledger.CountUnknown();
            }
            catch (LoomException error) when (error.IsTransient)
            {
                // The user has killed two datacenters. The application goes on when one is back.
            }

            await Task.Delay(pauseMilliseconds + random.Next(pauseMilliseconds), token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task WriteAsync(Random random, CancellationToken token) =>
        // The first clusters give every worker something to do from the start.
        TakeTurnToCreate() || Volatile.Read(ref nextId) < Writers
            ? CreateClusterAsync(random)
            : VisitAsync(random);

    /// <summary>Returns true to one writer in each <see cref="ClusterInterval"/>, beginning with the first call.</summary>
    private bool TakeTurnToCreate()
    {
        long last = Volatile.Read(ref lastCreation);
        return (last == 0 || Stopwatch.GetElapsedTime(last) >= ClusterInterval)
            && Interlocked.CompareExchange(ref lastCreation, Stopwatch.GetTimestamp(), last) == last;
    }

    /// <summary>
    /// Writes a cluster, its three tasks and their jobs in one transaction, so that they appear together or not at all.
    /// </summary>
    private Task CreateClusterAsync(Random random)
    {
        string id = $"{site}-{Interlocked.Increment(ref nextId):D6}";
        List<Operation> create =
        [
            new PutOperation(
                Bytes("clusters/" + id),
                DemoDocuments.Cluster(id, "tenant1", "user" + random.Next(5), random)
            ),
        ];
        for (int t = 1; t <= 3; t++)
        {
            string task = $"{id}-{t}";
            create.Add(new PutOperation(Bytes("tasks/" + task), DemoDocuments.Task(task, id, "QUEUED", "", 0)));
            NewJob job = jobs.Prepare(Bytes(id), new JobOptions { Id = task, Kind = DemoWorker.Kind });
            create.Add(new NestedOperation(JobWrites.AddIfFree(jobs.Keys, job)));
        }

        return TransactAsync(new([Conditions.Missing("clusters/" + id)], create, []));
    }

    /// <summary>
    /// Saves the session of a random user. Sessions are in the store too, so every datacenter can serve that user.
    /// </summary>
    private Task VisitAsync(Random random)
    {
        string user = $"{site}-user{random.Next(200)}";
        return TransactAsync(
            new([], [new PutOperation(Bytes("sessions/" + user), DemoDocuments.Session(user, random))], [])
        );
    }

    /// <summary>
    /// Reads a list and its documents from the local replica, as a web page of the provisioning application did.
    /// </summary>
    private async Task ReadAsync(Random random, CancellationToken token)
    {
        string[] kinds = ["clusters/", "sessions/", "tasks/", "nodes/"];
        string kind = kinds[random.Next(kinds.Length)];
        RangeQuery page = new(KeyRange.Prefix(kind + site)) { Limit = 10, KeysOnly = true };
        RangeResult list = await client.RangeAsync(page, ReadConsistency.Local, token);
        ledger.CountRead();
        foreach (KeyValue pair in list.KeyValues)
        {
            await client.GetAsync(pair.Key, ReadConsistency.Local, token);
            ledger.CountRead();
        }
    }

    /// <summary>
    /// Reads the newest acknowledged write of any datacenter, to check that users everywhere see the same state.
    /// </summary>
    private async Task ReadNewestAsync(CancellationToken token)
    {
        if (ledger.Newest is { } write)
        {
            KeyValue? read = await client.GetAsync(Bytes(write.Key), ReadConsistency.Linearizable, token);
            ledger.CheckRead(write, read?.ModRevision.Number ?? 0);
        }
    }

    /// <summary>
    /// Runs a transaction, and records it in the ledger. It is not cancelled with the demo's traffic, so that the last
    /// writes get their responses too.
    /// </summary>
    private async Task TransactAsync(Transaction transaction)
    {
        long began = Stopwatch.GetTimestamp();
        try
        {
            TransactionResult result = await client.TransactAsync(transaction);
            if (result.Succeeded)
            {
                ledger.Acknowledge([.. Writes(transaction, result.Revision.Number)]);
            }
        }
        finally
        {
            ledger.NoteWait(site, Stopwatch.GetElapsedTime(began));
        }
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    /// <summary>
    /// Returns the puts of a transaction, for the ledger. They include the keys of the jobs: each job id is new, so
    /// each nested transaction has put its keys.
    /// </summary>
    private static IEnumerable<AcknowledgedWrite> Writes(Transaction transaction, long revision) =>
        transaction.Success.SelectMany(operation =>
            operation switch
            {
                PutOperation put =>
                [
                    new(Encoding.UTF8.GetString(put.Key.Span), revision, XxHash3.HashToUInt64(put.Value.Span)),
                ],
                NestedOperation nested => Writes(nested.Transaction, revision),
                _ => [],
            }
        );
}
