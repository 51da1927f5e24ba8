using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Etcd.Protos;
using Loom.Server.Errors;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom audit</c> against a real process.</summary>
[TestFixture]
internal sealed class AuditCommandTests
{
    private DirectoryInfo root = null!;
    private ProcessCluster cluster = null!;

    [SetUp]
    public void Prepare()
    {
        root = Directory.CreateTempSubdirectory("loom-audit-");
        cluster = new ProcessCluster(["a"], root.FullName);
    }

    [TearDown]
    public void Clean()
    {
        cluster.Dispose();
        root.Delete(recursive: true);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_shipper_that_goes_on_from_its_cursor_gets_each_change_once_however_the_node_is_killed()
    {
        ConcurrentDictionary<long, string> acknowledged = [];
        List<JsonElement> shipped = [];
        for (int life = 0; life < 3; life++)
        {
            await ServeAsync();
            int enough = acknowledged.Count + 300;
            using CancellationTokenSource killed = new(TimeSpan.FromMinutes(5));
            Task[] writers =
            [
                .. Enumerable.Range(0, 8).Select(i => WriteAsync($"{life}/{i}/", acknowledged, killed.Token)),
            ];
            while (acknowledged.Count < enough && !killed.IsCancellationRequested)
            {
                await Task.Delay(10);
            }

            await ShipAsync(shipped);
            cluster["a"].Kill();
            await killed.CancelAsync();
            await Task.WhenAll(writers);
        }

        await ServeAsync();
        await ShipAsync(shipped);

        Assert.That(acknowledged, Has.Count.GreaterThanOrEqualTo(900));
        Assert.That(
            shipped.Select(r => r.GetProperty("revision").GetInt64()),
            Is.EqualTo(Enumerable.Range(2, shipped.Count))
        );
        Assert.That(acknowledged.Where(put => KeyOf(shipped[(int)put.Key - 2]) != put.Value), Is.Empty);
        List<JsonElement> kept = [];
        await ShipAsync(kept);
        Assert.That(kept.Select(KeyOf), Is.EqualTo(shipped.Select(KeyOf)));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Root_follows_the_changes_of_a_user_until_the_node_stops()
    {
        await ServeAsync();
        Auth.AuthClient auth = new(cluster["a"].Channel);
        foreach (string name in (string[])["root", "eve"])
        {
            await auth.UserAddAsync(new AuthUserAddRequest { Name = name, Password = "pw" });
        }

        await auth.UserGrantRoleAsync(new AuthUserGrantRoleRequest { User = "root", Role = "root" });
        await auth.AuthEnableAsync(new AuthEnableRequest());
        foreach (string command in (string[])["audit", "events"])
        {
            CommandRun refused = await CommandRun.OfAsync(Arguments(command, "--user", "eve:pw"));
            Assert.That((refused.Output, refused.Error.Contains("LOOM1066")), Is.EqualTo(("", true)), refused.Error);
        }

        using Process follower = CommandRun.Start(
            Arguments("audit", "--user", "root:pw", "--follow", "--by", "root", "--prefix", "app/", "--since", "1h")
        );
        try
        {
            using CancellationTokenSource limit = new(TimeSpan.FromMinutes(2));
            foreach (string key in (string[])["app/1", "app/2"])
            {
                await CommandRun.OfAsync(Arguments("put", "other", "x", "--user", "root:pw"));
                await CommandRun.OfAsync(Arguments("put", key, "x", "--user", "root:pw"));
                Assert.That(
                    await follower.StandardOutput.ReadLineAsync(limit.Token),
                    Does.EndWith($"\tuser:root\tput\t+{key}")
                );
            }

            await cluster["a"].TerminateAsync();
            await follower.WaitForExitAsync(limit.Token);
            Assert.That(follower.ExitCode, Is.Not.EqualTo(ExitCode.Ok));
        }
        finally
        {
            follower.Kill();
        }
    }

    private static string? KeyOf(JsonElement record) => record.GetProperty("keys")[0].GetProperty("key").GetString();

    private string[] Arguments(params string[] command) =>
        [.. command, "--endpoints", cluster["a"].Endpoint, "--timeout", "60s"];

    private Task ServeAsync()
    {
        // Checkpoints come often, so that a kill meets them.
        return cluster.StartAsync(
            "--audit-retention-bytes",
            "67108864",
            "--snapshot-count",
            "100",
            "--bcrypt-cost",
            "4"
        );
    }

    private async Task ShipAsync(List<JsonElement> shipped)
    {
        string after = shipped.Count == 0 ? "" : shipped[^1].GetProperty("cursor").GetString()!;
        CommandRun run = await CommandRun.OfAsync(Arguments("audit", "-o", "jsonl", "--after", after));
        Assert.That(run.Code, Is.Zero, run.Error);
        shipped.AddRange(
            run.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(line => JsonElement.Parse(line))
                .Where(record => record.GetProperty("operation").GetString() != "members")
        );
    }

    private async Task WriteAsync(
        string prefix,
        ConcurrentDictionary<long, string> acknowledged,
        CancellationToken killed
    )
    {
        using GrpcChannel channel = GrpcChannel.ForAddress("http://" + cluster["a"].Endpoint);
        KV.KVClient kv = new(channel);
        for (int i = 0; !killed.IsCancellationRequested; i++)
        {
            try
            {
                PutRequest put = new() { Key = ByteString.CopyFromUtf8(prefix + i) };
                acknowledged[(await kv.PutAsync(put, cancellationToken: killed)).Header.Revision] = prefix + i;
            }
            catch (RpcException)
            {
                // The outcome is unknown. If the put was applied, the revisions of the feed still have no hole.
                await Task.Delay(10, CancellationToken.None);
            }
        }
    }
}
