using Loom.Client.Calls;
using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: a client finds a server that it may use, or says why it has found none.</summary>
internal sealed class ConnectionTests
{
    private static byte[] NewKey() => Bytes($"{Guid.NewGuid()}");

    [Test]
    public async Task A_local_read_waits_for_the_newest_revision_that_the_client_has_seen()
    {
        byte[] key = NewKey();
        await using LoomClient client = SharedServers.Observer.Connect();
        Revision written = await client.PutAsync(key, Bytes("old"));
        Assert.That(client.Calls.Shared.Seen.Number, Is.EqualTo(written.Number));

        // As if another server, which is ahead of this one, had shown the next revision.
        client.Calls.Shared.Seen.Raise(written.Number + 1);
        ValueTask<RangeResult> read = client.RangeAsync(KeyRange.Single(key), ReadConsistency.Local);
        await client.Auth.RequireUserAsync();
        await SharedServers.Follower.Store.PutAsync(key, Bytes("new"));

        Assert.That((await read).Revision, Is.GreaterThan(written));
    }

    [Test]
    public async Task A_client_ends_rather_than_mix_the_responses_of_two_clusters()
    {
        await using LoomClient client = SharedServers.Follower.Connect();
        await client.GetAsync(NewKey());

        // As if a response of another cluster, which the client had called first, arrived late.
        client.Calls.Shared.Servers.History.Reach("1.1.1.1");

        await Assert.ThatAsync(async () => await client.GetAsync(NewKey()), ErrorCode.IsThrown(LoomErrorCode.NewEpoch));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_quiet_watch_goes_on_at_another_server_although_its_last_event_is_compacted()
    {
        byte[] key = NewKey();
        TestServer home = SharedServers.Observer;
        using Relay relay = new(home.Endpoint);
        await using LoomClient client = home.Connect(options =>
            (options.Endpoints, options.FollowMembers, options.Datacenter) = ([relay.Endpoint], true, "edge")
        );
        Revision first = await client.PutAsync(key, Bytes("1"));
        Task<List<WatchEvent>> events = FirstAsync(Events(client.WatchAsync(key, first)), 2);
        await home.Store.PutAsync(NewKey(), Bytes("other"));
        Revision later = await home.Store.PutAsync(NewKey(), Bytes("other"));
        await Wait.UntilAsync(() => client.Calls.Shared.Seen.Number >= later.Number);
        await home.Store.Maintenance.CompactAsync(later);

        relay.Break();
        await home.Store.PutAsync(key, Bytes("2"));

        Assert.That((await events).Select(one => Text(one.KeyValue.Value)), Is.EqualTo(["1", "2"]));
    }

    [Test]
    public async Task A_watch_that_breaks_repeats_no_event_and_loses_no_delete_to_a_compaction()
    {
        byte[] key = NewKey();
        TestServer server = SharedServers.Follower;
        await using LoomClient client = server.Connect();
        Revision first = await client.PutAsync(key, Bytes("1"));
        Protos.WatchRequest request = new()
        {
            Key = Google.Protobuf.ByteString.CopyFrom(key),
            StartRevision = first.Number,
        };
        ResumingWatch watch = new(client.Calls.Shared, client.Calls.Credentials, request);
        await using IAsyncEnumerator<WatchStep> steps = watch.FollowAsync(CancellationToken.None).GetAsyncEnumerator();
        Assert.That(await NextEventsAsync(), Is.EqualTo(["1"]));

        await BreakAsync();
        await server.Store.PutAsync(key, Bytes("2"));
        Assert.That(await NextEventsAsync(), Is.EqualTo(["2"]));

        await BreakAsync();
        await server.Store.Maintenance.CompactAsync(
            (await server.Store.DeleteAsync(KeyRange.Single(key))).Revision,
            waitUntilFreed: true
        );
        Assert.That(await NextEventsAsync(), Is.EqualTo([""]), "the delete at the compacted revision, as on a replica");

        await BreakAsync();
        await server.Store.PutAsync(key, Bytes("3"));
        await server.Store.Maintenance.CompactAsync(await server.Store.PutAsync(key, Bytes("4")), waitUntilFreed: true);
        await Assert.ThatAsync(NextEventsAsync, Throws.InstanceOf<WatchCompactedException>());

        // The next stream begins only when the test reads on.
        async Task BreakAsync()
        {
            steps.Current.Server.MarkSlow();
            await UntilAsync(step => step.News is null);
        }

        async Task<string[]> NextEventsAsync()
        {
            await UntilAsync(step => step.News is { Events.Count: > 0 });
            return [.. steps.Current.News!.Events.Select(change => change.Pair.Value.ToStringUtf8())];
        }

        Task UntilAsync(Func<WatchStep, bool> isGood) =>
            Wait.UntilAsync(async () =>
                await steps.MoveNextAsync().AsTask().WaitAsync(Wait.Timeout) && isGood(steps.Current)
            );
    }

    [Test]
    public async Task A_client_does_not_go_on_in_another_cluster()
    {
        await using TestServer stranger = await new TestServer().StartAsync();
        int port = FreePorts.Take();
        await using LoomClient client = stranger.Connect(options => options.Endpoints = [$"127.0.0.1:{port}"]);
        using (new Relay(SharedServers.Follower.Endpoint, port))
        {
            await client.PutAsync(NewKey(), Bytes("1"));
        }

        using Relay taken = new(stranger.Endpoint, port);

        await Assert.ThatAsync(
            async () => await client.PutAsync(NewKey(), Bytes("2")),
            Throws.InstanceOf<LoomException>().With.Message.Contains("another cluster")
        );
        await RefusedAsync(LoomErrorCode.ClusterMismatch, async () => await client.GetInfoAsync());
        Assert.That(stranger.Store.Status.KeyCount, Is.Zero);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_client_that_its_first_cluster_has_never_served_takes_the_next_one()
    {
        await using TestServer first = await new TestServer().StartAsync();
        int port = FreePorts.Take();
        await using LoomClient client = first.Connect(options => options.Endpoints = [$"127.0.0.1:{port}"]);
        Connections.ServerChoice servers = client.Calls.Shared.Servers;
        using (new Relay(first.Endpoint, port))
        {
            servers.Start();
            await Wait.UntilAsync(() => servers.Server is not null);
        }

        using Relay taken = new(SharedServers.Follower.Endpoint, port);
        servers.Server?.Check();
        await Wait.UntilAsync(() => servers.Cluster == SharedServers.Follower.Store.Status.Raft.ClusterId);

        await client.PutAsync(NewKey(), Bytes("1"));
    }

    [Test]
    public async Task Without_a_server_a_write_is_not_applied()
    {
        await using LoomClient client = new(
            new() { Endpoints = [$"127.0.0.1:{FreePorts.Take()}"], RequestTimeout = TimeSpan.FromMilliseconds(100) }
        );

        await Assert.ThatAsync(
            async () => await client.PutAsync("a", "1"),
            Throws
                .TypeOf<LoomException>()
                .With.Property("Outcome")
                .EqualTo(WriteOutcome.NotApplied)
                .And.Property("IsTransient")
                .True
        );
    }

    [Test]
    public async Task The_end_of_a_client_ends_its_watches_and_refuses_new_calls()
    {
        LoomClient client = SharedServers.Follower.Connect();
        Task watching = FirstAsync(client.WatchAsync(NewKey()), 1);

        await client.DisposeAsync();

        await RefusedAsync(LoomErrorCode.Stopped, () => watching);
        await Assert.ThatAsync(
            async () => await client.PutAsync("a", "1"),
            Throws.InstanceOf<ObjectDisposedException>()
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task With_mutual_TLS_both_ends_are_checked_and_the_certificate_names_the_user()
    {
        using CertificateFolder files = new(),
            foreign = new();
        using ProcessCluster cluster = new(["solo"]);
        string endpoint = cluster["solo"].Endpoint;
        await cluster.StartAsync(
            "--listen-client-urls",
            "https://" + endpoint,
            "--cert-file",
            files["server.crt"],
            "--key-file",
            files["server.key"],
            "--client-cert-auth",
            "--trusted-ca-file",
            files["ca.crt"]
        );
        await using LoomClient good = Connect(files, files),
            distrusting = Connect(foreign, files),
            distrusted = Connect(files, foreign);

        await good.Auth.AddUserAsync("root", null);
        await good.Auth.GrantRoleAsync("root", "root");
        await good.Auth.AddUserAsync("client", null);
        await good.Auth.EnableAsync();

        Assert.That(await good.Auth.RequireUserAsync(), Is.EqualTo("client"));
        await RefusedAsync(LoomErrorCode.PermissionDenied, async () => await good.PutAsync("a", "1"));
        Assert.That(await WhyNoServerAsync(distrusting), Does.Contain("certificate"));
        Assert.That(await WhyNoServerAsync(distrusted), Does.Contain("cannot be reached"));

        LoomClient Connect(CertificateFolder trusted, CertificateFolder own) =>
            new(
                new LoomClientOptions
                {
                    Endpoints = [endpoint],
                    Tls = new TlsOptions
                    {
                        TrustedCaFile = trusted["ca.crt"],
                        CertificateFile = own["client.crt"],
                        KeyFile = own["client.key"],
                    },
                    RequestTimeout = Wait.Timeout,
                }
            );
    }

    /// <summary>A stall of the machine may end a greeting before its handshake does.</summary>
    private static Task<string> WhyNoServerAsync(LoomClient client)
    {
        client.Calls.Shared.Servers.Start();
        return Wait.UntilAsync(
            () => Task.FromResult(client.Calls.Shared.Servers.Failure?.Message ?? ""),
            why => why != "" && !why.Contains("in time", StringComparison.Ordinal)
        );
    }
}
