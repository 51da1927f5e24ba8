using Loom.Raft;
using Loom.Server.Cli;
using Loom.Server.Cli.Client;
using Loom.Server.Errors;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>A member that stops, or was removed, is left for the next one, but no write is made twice.</summary>
internal sealed class NextEndpointTests
{
    [TestCase(WriteOutcome.NotApplied, ExitCode.Ok)]
    [TestCase(WriteOutcome.Unknown, ExitCode.OutcomeUnknown)]
    public async Task A_write_goes_on_only_if_the_first_member_did_not_apply_it(WriteOutcome outcome, int code)
    {
        await using TestNode first = await TestNode.StartAsync();
        await using TestNode second = await TestNode.StartAsync();
        first.Node.Fault = _ => new RaftException(RaftErrorCode.Stopped, "This member is stopping.", outcome);

        CommandRun put = await CommandRun.OfAsync(
            "put",
            "k",
            "v",
            "--endpoints",
            $"{first.Endpoint},{second.Endpoint}"
        );

        Assert.That(put.Code, Is.EqualTo(code), put.Error);
        Assert.That(second.Store.Get("k"u8.ToArray()) is not null, Is.EqualTo(code == ExitCode.Ok));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_read_goes_on_if_the_first_member_freezes()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("k", new byte[100_000]);
        using Relay relay = new(node.Endpoint);

        // The greeting passes, and the long request does not.
        relay.FreezeAfter(5_000);
        CommandRun get = await CommandRun.OfAsync(
            "get",
            "k",
            new string('z', 10_000),
            "--keys-only",
            "--timeout",
            "60s",
            "--endpoints",
            $"{relay.Endpoint},{node.Endpoint}"
        );

        Assert.That((get.Code, get.Output), Is.EqualTo((ExitCode.Ok, "k\n")), get.Error);
    }

    [Test]
    public async Task A_read_goes_on_if_the_first_member_reaches_no_good_copy()
    {
        await using TestNode first = await TestNode.StartAsync();
        await using TestNode second = await TestNode.StartAsync();
        await second.Store.PutAsync("k", "v");
        await using CommandClient client = new(
            [first.Endpoint, second.Endpoint],
            ClientTls.Of("", "", "", skipVerify: false),
            Login.Of("", "", _ => null),
            Wait.Timeout,
            CancellationToken.None
        );

        // Only the second has the key.
        Task<int> CountAsync(string key) =>
            client.ReadAsync(async store =>
                (await store.RangeAsync(new(KeyRange.Prefix(key)), ReadConsistency.Linearizable)).TotalCount > 0
                    ? 1
                    : throw new LoomException(LoomErrorCode.Corruption, "The record is damaged.")
            );

        Assert.That(await CountAsync("k"), Is.EqualTo(1));
        Assert.That(
            (await Assert.CatchAsync<CommandException>(() => CountAsync("lost")))!.Code,
            Is.EqualTo("LOOM1020")
        );
    }

    [TestCase("https://127.0.0.1:1,http://127.0.0.1:2")]
    [TestCase("https://127.0.0.1:1,127.0.0.1:2")]
    public async Task A_password_for_TLS_goes_to_no_endpoint_without_it(string endpoints)
    {
        CommandRun get = await CommandRun.OfAsync("get", "k", "--user", "ann:secret", "--endpoints", endpoints);

        Assert.That(get.Code, Is.EqualTo(ExitCode.Usage));
        Assert.That(get.Error, Does.Contain("127.0.0.1:2 without it"));
    }

    [Test]
    public async Task A_command_opens_no_session()
    {
        await using TestNode node = await TestNode.StartAsync();

        await CommandRun.OfAsync("put", "k", "v", "--endpoints", node.Endpoint);

        using HttpClient http = new();
        string metrics = await http.GetStringAsync(new Uri($"http://{node.Endpoint}/metrics"));
        Assert.That(
            metrics,
            Does.Contain("grpc_method=\"Write\"").And.Not.Match("grpc_method=\"OpenSession\".*\\} [1-9]")
        );
    }
}
