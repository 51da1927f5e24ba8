using System.Diagnostics;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.TestNodes;
using Loom.TestSupport;
using Wire = Loom.Etcd.Protos;

namespace Loom.AspNetCore.Tests.Hostile;

/// <summary>
/// Goal: neither a stranger nor a user without a role ends a member, or makes another user's put fail. Method: a real
/// node with the heap of a container of 1 GiB. All callers have one address, as behind a load balancer.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
[NonParallelizable]
internal sealed class FloodTests
{
    private const string Put = "/etcdserverpb.KV/Put";

    private readonly string endpoint = $"127.0.0.1:{FreePorts.Take()}";
    private readonly List<RawHttp2> connections = [];

    [TearDown]
    public void Close() => connections.ForEach(connection => connection.Dispose());

    /// <summary>2,400 calls of 60 kB are more than a share, and 14,000 are more than the heap.</summary>
    [TestCase(2_400, Category = Tier.Slow)]
    [TestCase(14_000, Category = Tier.Full)]
    public async Task A_user_logs_in_and_puts_beside_floods_in_a_small_heap(int calls)
    {
        using ProcessCluster folder = new([]);
        using WatchedProcess node = NodeProgram.Serve(
            folder.Root,
            ["--listen-client-urls", $"http://{endpoint}", "--bcrypt-cost", "4"],
            new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = "30000000" }
        );
        await node.WaitUntilReadyAsync();
        await using LoomClient root = Root();
        await root.Auth.AddUserAsync("root", "secret");
        await root.Auth.AddUserAsync("eve", "secret");
        await root.Auth.GrantRoleAsync("root", "root");
        await root.Auth.EnableAsync();
        AuthToken eve = await root.Auth.AuthenticateAsync("eve", "secret");
        await root.PutAsync("small", "before");
        int logged = node.Error.Length;

        Task flood = Task.Run(() => FloodAsync(eve.Text, calls));
        List<TimeSpan> times = [];
        for (int i = 0; !flood.IsCompleted; i++)
        {
            long began = Stopwatch.GetTimestamp();
            await root.PutAsync("key"u8.ToArray(), new byte[i % 20 == 0 ? 500_000 : 100]);
            times.Add(Stopwatch.GetElapsedTime(began));
            await Task.Delay(20);
        }

        await flood;
        await using LoomClient newcomer = Root();
        await newcomer.PutAsync("key"u8.ToArray(), new byte[1_000_000]);
        Assert.That(node.IsRunning, node.Tail());
        Assert.That(node.Error[logged..], Has.Length.LessThan(20_000).And.Contain("a call of the user \"eve\""));
        using Process process = Process.GetProcessById(node.Id);
        await TestContext.Out.WriteLineAsync(
            $"{times.Count} puts, the slowest {times.Max().TotalMilliseconds:F0} ms; at most {process.PeakWorkingSet64 >> 20} MiB resident; log:\n{node.Error[logged..]}"
        );
    }

    private LoomClient Root() =>
        new(
            new LoomClientOptions
            {
                Endpoints = [$"http://{endpoint}"],
                User = "root",
                Password = "secret",
            }
        );

    private async Task FloodAsync(string token, int calls)
    {
        using GrpcChannel channel = GrpcChannel.ForAddress($"http://{endpoint}");
        Wire.Auth.AuthClient auth = new(channel);
        AsyncUnaryCall<Wire.AuthenticateResponse>[] guesses =
        [
            .. Enumerable
                .Range(0, 300)
                .Select(i => auth.AuthenticateAsync(new() { Name = "eve", Password = $"guess {i}" })),
        ];
        using RawHttp2 malformed = await RawHttp2.ConnectAsync(endpoint);
        for (int i = 0; i < 1000; i++)
        {
            await malformed.EndOfAsync(await malformed.CallAsync(Put, [0x0A, 0x05]));
        }

        foreach (string? caller in (string?[])[null, token])
        {
            await HoldAsync(calls: 100, bytes: 900_000, caller);
            await HoldAsync(calls, bytes: 60_000, caller);
            await HoldAsync(calls / 3, bytes: 10_000, caller);
            await HoldAsync(calls / 3, bytes: 10, caller);
        }

        Array.ForEach(guesses, guess => guess.Dispose());
    }

    /// <summary>Leaves calls unfinished on four connections, which stay open until the test ends.</summary>
    private async Task HoldAsync(int calls, int bytes, string? token)
    {
        int inWindow = Math.Min(100, 1_000_000 / bytes);
        for (int connection = 0; connection < 4; connection++)
        {
            RawHttp2 raw = await RawHttp2.ConnectAsync(endpoint);
            connections.Add(raw);
            for (int call = 0; call < calls / 4; call++)
            {
                if (call % inWindow == 0)
                {
                    await raw.SettleAsync();
                }

                await raw.LeaveUnfinishedAsync(Put, bytes, token);
            }
        }
    }
}
