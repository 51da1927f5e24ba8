using System.Diagnostics;
using System.Net;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.TestNodes;
using Loom.TestSupport;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Hostile;

/// <summary>
/// Goal: the limits that stop <see cref="FloodTests"/> refuse none of the largest loads that honest callers have. Method:
/// a real node with its default settings, and the heap of a container of 1 GiB. All callers have one address.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[NonParallelizable]
[Category(Tier.Full)]
internal sealed class HonestLoadTests
{
    private readonly string endpoint = $"127.0.0.1:{FreePorts.Take()}";
    private ProcessCluster folder = null!;
    private WatchedProcess node = null!;
    private GrpcChannel channel = null!;
    private LoomClient client = null!;

    private Wire.KV.KVClient Kv => new(channel);

    [SetUp]
    public async Task StartAsync()
    {
        folder = new([]);
        node = NodeProgram.Serve(
            folder.Root,
            ["--listen-client-urls", $"http://{endpoint}"],
            new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "30000000" }
        );
        channel = GrpcChannel.ForAddress($"http://{endpoint}", new() { MaxReceiveMessageSize = null });
        client = new(new LoomClientOptions { Endpoints = [$"http://{endpoint}"] });
        await node.WaitUntilReadyAsync();
    }

    [TearDown]
    public async Task StopAsync()
    {
        await client.DisposeAsync();
        channel.Dispose();
        node.Dispose();
        folder.Dispose();
    }

    [Test]
    public async Task Four_hundred_puts_of_250_kB_at_once([Values("gRPC", "JSON", "Loom.Client")] string way)
    {
        byte[] value = new byte[250_000];
        string text = Convert.ToBase64String(value);
        using HttpClient http = new();

        await Task.WhenAll(Enumerable.Range(0, 400).Select(i => PutAsync(ByteString.CopyFromUtf8($"k/{i}"))));

        Assert.That(
            (await client.RangeAsync(new(KeyRange.Prefix("k/")) { CountOnly = true })).TotalCount,
            Is.EqualTo(400)
        );

        async Task PutAsync(ByteString key)
        {
            if (way == "gRPC")
            {
                await Kv.PutAsync(new() { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value) });
            }
            else if (way == "JSON")
            {
                using StringContent body = new($$"""{"key":"{{key.ToBase64()}}","value":"{{text}}"}""");
                using HttpResponseMessage response = await http.PostAsync(
                    new Uri($"http://{endpoint}/v3/kv/put"),
                    body
                );
                response.EnsureSuccessStatusCode();
            }
            else
            {
                await client.PutAsync(key.Memory, value);
            }
        }
    }

    [Test]
    public async Task Four_hundred_puts_of_250_kB_at_once_in_the_embedding_process()
    {
        string directory = Path.Combine(folder.Root, "embedded");
        await using LoomStore store = await LoomStore.OpenAsync(new LoomOptions { DataDirectory = directory });
        byte[] value = new byte[250_000];

        await Task.WhenAll(Enumerable.Range(0, 400).Select(i => store.PutAsync(BitConverter.GetBytes(i), value)));

        Assert.That(store.Status.KeyCount, Is.EqualTo(400));
    }

    [Test]
    public async Task Four_hundred_logins_at_once([Values(1, 400)] int users)
    {
        await Task.WhenAll(Enumerable.Range(0, users).Chunk(100).Select(AddAsync));
        await EnableAsync();

        await Task.WhenAll(Enumerable.Range(0, 400).Select(i => LogInAsync($"user{i % users}", "secret")));

        async Task AddAsync(int[] numbers)
        {
            foreach (int number in numbers)
            {
                await client.Auth.AddUserAsync($"user{number}", "secret");
            }
        }
    }

    [Test]
    public async Task A_login_beside_twenty_callers_with_an_old_password()
    {
        await EnableAsync();
        await LogInAsync("root", "secret");
        int refused = 0;
        bool isOver = false;
        Task[] old = [.. Enumerable.Range(0, 20).Select(_ => RetryAsync())];

        List<long> times = [];
        while (Volatile.Read(ref refused) < 200)
        {
            Stopwatch watch = Stopwatch.StartNew();
            await LogInAsync("root", "secret");
            times.Add(watch.ElapsedMilliseconds);
        }

        Volatile.Write(ref isOver, true);
        await Task.WhenAll(old);
        await TestContext.Out.WriteLineAsync($"milliseconds of the right logins: {string.Join(' ', times)}");

        async Task RetryAsync()
        {
            while (!Volatile.Read(ref isOver))
            {
                await Assert.ThatAsync(
                    () => LogInAsync("root", "old"),
                    Throws.TypeOf<RpcException>().With.Message.Contains("authentication failed")
                );
                Interlocked.Increment(ref refused);
            }
        }
    }

    [Test]
    public async Task Probes_beside_more_streams_than_a_share_holds()
    {
        using RawHttp2 raw = await RawHttp2.ConnectAsync(endpoint);
        await OpenAsync(8_700);
        await client.PutAsync("8,700 streams", "leave room");

        await OpenAsync(1_000);

        await Assert.ThatAsync(
            async () => await Kv.PutAsync(new() { Key = ByteString.CopyFromUtf8("k") }),
            Throws.TypeOf<RpcException>().With.Message.Contains("too many requests")
        );
        await ProbeAsync();

        async Task OpenAsync(int streams)
        {
            for (int i = 0; i < streams; i++)
            {
                await raw.OpenCallAsync("/etcdserverpb.Watch/Watch");
            }

            await raw.SettleAsync();
        }
    }

    /// <summary>One machine gets three quarters of 6,144 connections.</summary>
    [Test]
    public async Task Probes_beside_more_connections_than_a_share_holds()
    {
        List<RawHttp2> connections = [];
        try
        {
            await Assert.ThatAsync(ConnectAllAsync, Throws.InstanceOf<IOException>());
            Assert.That(connections, Has.Count.InRange(4_500, 4_700));

            await ProbeAsync();
            using HttpClient http = new();
            using StringContent body = new("""{"key":"aw=="}""");
            await Assert.ThatAsync(
                () => http.PostAsync(new Uri($"http://{endpoint}/v3/kv/put"), body),
                Throws.TypeOf<HttpRequestException>()
            );
        }
        finally
        {
            connections.ForEach(connection => connection.Dispose());
        }

        async Task ConnectAllAsync()
        {
            while (connections.Count < 5_000)
            {
                connections.Add(await RawHttp2.ConnectAsync(endpoint));
                await connections[^1].SettleAsync();
            }
        }
    }

    [Test]
    public async Task Eight_callers_page_through_a_thousand_values_of_110_kB()
    {
        ByteString value = ByteString.CopyFrom(new byte[110_000]);
        foreach (int[] some in Enumerable.Range(0, 1000).Chunk(50))
        {
            await Task.WhenAll(
                some.Select(i => client.PutAsync(ByteString.CopyFromUtf8($"k/{i:D4}").Memory, value.Memory))
            );
        }

        Assert.That(await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => CountAsync())), Is.All.EqualTo(1000));

        async Task<int> CountAsync()
        {
            Wire.RangeRequest request = new()
            {
                Key = ByteString.CopyFromUtf8("k/"),
                RangeEnd = ByteString.CopyFromUtf8("k0"),
                Limit = 10_000,
            };
            for (int count = 0; ; )
            {
                Wire.RangeResponse page = await Kv.RangeAsync(request);
                count += page.Kvs.Count;
                if (!page.More)
                {
                    return count;
                }

                request.Key = ByteString.CopyFrom([.. page.Kvs[^1].Key.Span, 0]);
            }
        }
    }

    /// <summary>etcd allows 128 conditions, and as many operations in each branch.</summary>
    [Test]
    public async Task The_largest_transaction_of_etcd_s_API()
    {
        ByteString value = ByteString.CopyFrom(new byte[5_500]);
        Wire.TxnRequest transaction = new();
        foreach (ByteString key in Enumerable.Range(0, 128).Select(i => ByteString.CopyFromUtf8($"k/{i}")))
        {
            Wire.RequestOp put = new()
            {
                RequestPut = new()
                {
                    Key = key,
                    Value = value,
                    PrevKv = true,
                },
            };
            transaction.Compare.Add(new Wire.Compare { Key = key, Version = 0 });
            transaction.Success.Add(put);
            transaction.Failure.Add(put);
        }

        Assert.That((await Kv.TxnAsync(transaction)).Responses, Has.Count.EqualTo(128));
    }

    [Test]
    public async Task A_sort_of_the_whole_store_at_an_old_revision()
    {
        const int Keys = 100_000;
        Revision old = await FillAsync();
        await FillAsync();

        RangeResult first = await client.RangeAsync(
            new(KeyRange.All)
            {
                Revision = old,
                SortTarget = SortTarget.Value,
                SortOrder = SortOrder.Descend,
                Limit = 1,
            }
        );

        Assert.That((first.TotalCount, first.KeyValues.Count), Is.EqualTo(((long)Keys, 1)));

        async Task<Revision> FillAsync()
        {
            foreach (int[] some in Enumerable.Range(0, Keys).Chunk(5000))
            {
                await client.TransactAsync(
                    new(
                        [],
                        [
                            .. some.Select(i => new PutOperation(
                                ByteString.CopyFromUtf8($"k/{i}").Memory,
                                new byte[100]
                            )),
                        ],
                        []
                    )
                );
            }

            return await client.ReadBarrierAsync();
        }
    }

    private async Task ProbeAsync()
    {
        using HttpClient http = new();
        foreach (string path in (string[])["livez", "readyz", "lb/write", "metrics"])
        {
            using HttpResponseMessage response = await http.GetAsync(new Uri($"http://{endpoint}/{path}"));
            Assert.That(response.StatusCode, Is.EqualTo(HttpStatusCode.OK), path);
        }
    }

    private async Task EnableAsync()
    {
        await client.Auth.AddUserAsync("root", "secret");
        await client.Auth.GrantRoleAsync("root", "root");
        await client.Auth.EnableAsync();
    }

    private async Task LogInAsync(string user, string password) =>
        await new Wire.Auth.AuthClient(channel).AuthenticateAsync(new() { Name = user, Password = password });
}
