using System.IO.Hashing;
using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Client.Translation;
using Loom.Store;

namespace Loom.Server.Demo;

/// <summary>
/// The application of one datacenter. It keeps no state of its own: it creates clusters with their tasks and jobs (one
/// transaction), saves sessions, and reads lists and documents from its local replica. <see cref="DemoWorker"/> does
/// the jobs.
/// </summary>
internal sealed class DemoApplication(DemoBalancer balancer, DemoLedger ledger, int seed)
{
    private const int Writers = 3;
    private const int Readers = 2;
    private const int WritesPerCluster = 40;
    private static readonly TimeSpan CallLimit = TimeSpan.FromSeconds(8);
    private readonly string site = balancer.Datacenter;
    private readonly LoomJobs jobs = new(balancer.ReadAsync, DemoWorker.Queue);
    private long nextId;

    /// <summary>While set, the application asks for nothing.</summary>
    public bool Paused { get; set; }

    public Task RunAsync(CancellationToken token)
    {
        List<Task> loops =
        [
            balancer.RunAsync(token),
            LoopAsync(new Random(seed + 200), (_, stop) => ReadNewestAsync(stop), 3, token),
        ];
        loops.AddRange(
            Enumerable.Range(0, Writers).Select(i => LoopAsync(new Random(seed + i), WriteAsync, 12, token))
        );
        loops.AddRange(
            Enumerable.Range(0, Readers).Select(i => LoopAsync(new Random(seed + 100 + i), ReadAsync, 3, token))
        );
        return Task.WhenAll(loops);
    }

    /// <summary>
    /// Step after step with a pause between, so that two cores can carry six nodes and three applications.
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
            catch (RpcException) when (token.IsCancellationRequested)
            {
                return;
            }
            catch (RpcException)
            {
                await balancer.CheckAsync(token);
                await Task.Delay(20, token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }

            await Task.Delay(pauseMilliseconds + random.Next(pauseMilliseconds), token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private Task WriteAsync(Random random, CancellationToken token) =>
        // The first clusters give every worker something to do from the start.
        Volatile.Read(ref nextId) < Writers
        || random.Next(WritesPerCluster) == 0
            ? CreateClusterAsync(random, token)
            : VisitAsync(random, token);

    /// <summary>A cluster, its three tasks and their jobs appear together or not at all.</summary>
    private Task CreateClusterAsync(Random random, CancellationToken token)
    {
        string id = $"{site}-{Interlocked.Increment(ref nextId):D6}";
        List<Operation> create =
        [
            new PutOperation(
                Bytes("clusters/" + id).Memory,
                DemoDocuments.Cluster(id, "tenant1", "user" + random.Next(5), random)
            ),
        ];
        for (int t = 1; t <= 3; t++)
        {
            string task = $"{id}-{t}";
            create.Add(new PutOperation(Bytes("tasks/" + task).Memory, DemoDocuments.Task(task, id, "QUEUED", "", 0)));
            create.Add(new NestedOperation(jobs.NewJob(Bytes(id).Memory, new JobOptions { Key = task }).Enqueue));
        }

        return TransactAsync(new([Conditions.Missing("clusters/" + id)], create, []), token);
    }

    /// <summary>The session of a user is state too, so every datacenter can serve that user.</summary>
    private Task VisitAsync(Random random, CancellationToken token)
    {
        string user = $"{site}-user{random.Next(200)}";
        return TransactAsync(
            new([], [new PutOperation(Bytes("sessions/" + user).Memory, DemoDocuments.Session(user, random))], []),
            token
        );
    }

    /// <summary>What a page of the original asked: a list and some documents, from the local replica.</summary>
    private async Task ReadAsync(Random random, CancellationToken token)
    {
        string[] kinds = ["clusters/", "sessions/", "tasks/", "nodes/"];
        string kind = kinds[random.Next(kinds.Length)];
        RangeResponse list = await balancer.Clients.Kv.RangeAsync(
            new RangeRequest
            {
                Key = Bytes(kind + site),
                RangeEnd = Bytes(kind + site + "~"),
                Limit = 10,
                KeysOnly = true,
                Serializable = true,
            },
            deadline: Deadline(),
            cancellationToken: token
        );
        ledger.CountRead();
        foreach (AspNetCore.Etcd.Protos.KeyValue pair in list.Kvs)
        {
            await balancer.Clients.Kv.RangeAsync(
                new RangeRequest { Key = pair.Key, Serializable = true },
                deadline: Deadline(),
                cancellationToken: token
            );
            ledger.CountRead();
        }
    }

    /// <summary>Users everywhere see the same state: what any datacenter has just written is read here.</summary>
    private async Task ReadNewestAsync(CancellationToken token)
    {
        if (ledger.Newest is { } write)
        {
            RangeResponse read = await balancer.Clients.Kv.RangeAsync(
                new RangeRequest { Key = Bytes(write.Key), KeysOnly = true },
                deadline: Deadline(),
                cancellationToken: token
            );
            ledger.CheckRead(write, read.Kvs.FirstOrDefault()?.ModRevision ?? 0);
        }
    }

    private async Task TransactAsync(Transaction transaction, CancellationToken token)
    {
        try
        {
            // Not cancelled with the demo's traffic: the last writes get their responses too.
            TxnResponse response = await balancer.Clients.Kv.TxnAsync(
                ClientTranslation.Request(transaction),
                deadline: Deadline(),
                cancellationToken: CancellationToken.None
            );
            if (response.Succeeded)
            {
                ledger.Acknowledge([.. Writes(transaction, response.Header.Revision)]);
            }
        }
        catch (RpcException e)
            when (e.StatusCode
                    is StatusCode.Unavailable
                        or StatusCode.DeadlineExceeded
                        or StatusCode.Cancelled
                        or StatusCode.Unknown
                        or StatusCode.Internal
            )
        {
            ledger.CountUnknown();
            await balancer.CheckAsync(token);
        }
    }

    private static DateTime Deadline() => DateTime.UtcNow + CallLimit;

    private static ByteString Bytes(string text) => ByteString.CopyFromUtf8(text);

    /// <summary>The keys of the jobs count too: each id is new, so each nested transaction has put them.</summary>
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
