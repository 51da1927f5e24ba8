using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Loom.Client.Protos;
using Loom.Client.Translation;
using Loom.Raft.Sessions;
using Loom.TestNodes;
using Loom.TestSupport;
using static Loom.Client.Tests.Support.Steps;

namespace Loom.Client.Tests;

/// <summary>Goal: a write of a client applies once, and its caller is told the truth (P6). Method: servers drop responses.</summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class SessionTests : IDisposable
{
    private static readonly ByteString Secret = ByteString.CopyFromUtf8("sixteen bytes...");

    private readonly byte[] key = Bytes($"{Guid.NewGuid()}");
    private readonly TestServer server = SharedServers.Follower;
    private readonly List<GrpcChannel> channels = [];

    public void Dispose()
    {
        server.BeforeLoss = null;
        channels.ForEach(channel => channel.Dispose());
    }

    [Test]
    public async Task A_write_whose_response_is_lost_is_repeated_and_applies_once()
    {
        await using LoomClient client = server.Connect();
        server.BeforeLoss = () => Task.CompletedTask;

        PutResult put = await client.PutAsync(new PutOperation(key, Bytes("1")));
        KeyValue pair = (await client.GetAsync(key))!;
        TransactionResult swap = await client.TransactAsync(t =>
            t.When(Conditions.Value(key) == "1").Put(key, Bytes("2"))
        );
        DeleteResult delete = await client.DeleteAsync(KeyRange.Single(key));

        Assert.That((put.WasConfirmedByRetry, put.Revision, pair.Version), Is.EqualTo((true, pair.ModRevision, 1L)));
        Assert.That((swap.WasConfirmedByRetry, swap.Succeeded), Is.EqualTo((true, true)));
        Assert.That((delete.WasConfirmedByRetry, delete.DeletedCount), Is.EqualTo((true, 1L)));
    }

    [Test]
    public async Task A_write_applies_once_when_it_is_repeated_at_an_observer_under_a_new_leader()
    {
        using Relay first = new(server.Endpoint),
            second = new(SharedServers.Observer.Endpoint);
        await using LoomClient client = server.Connect(options =>
            (options.Endpoints, options.Datacenter) = (
                [first.Endpoint, second.Endpoint],
                server.Store.Cluster.Members.Single(member => member.Id == server.Id).Datacenter
            )
        );
        await Wait.UntilAsync(async () =>
            await DatacenterOfServerAsync(client) == (await server.Store.GetInfoAsync()).Datacenter
        );
        server.BeforeLoss = async () =>
        {
            await LetLeadAsync(server);
            first.Break();
        };

        PutResult put = await client.PutAsync(new PutOperation(key, Bytes("1")));

        Assert.That((put.WasConfirmedByRetry, await VersionAsync()), Is.EqualTo((true, 1L)));
        Assert.That(await DatacenterOfServerAsync(client), Is.EqualTo("edge"));
    }

    [Test]
    public async Task The_same_write_at_all_servers_at_once_applies_once()
    {
        Data.DataClient[] all = [.. SharedServers.Voters.Append(SharedServers.Observer).Select(Raw)];
        long session = await OpenAsync(all[0]);

        for (long sequence = 1; sequence <= 20; sequence++)
        {
            WriteRequest put = Put(session, sequence);
            WriteResponse[] responses = await Task.WhenAll(all.Select(data => data.WriteAsync(put).ResponseAsync));
            Assert.That(
                responses.Select(response => response.Revision),
                Is.All.Positive.And.All.EqualTo(responses[0].Revision)
            );
        }

        Assert.That(await VersionAsync(), Is.EqualTo(20));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task An_evicted_session_makes_a_lost_write_unknown_and_a_new_write_opens_another()
    {
        await using LoomClient client = server.Connect(),
            idle = server.Connect();
        await idle.PutAsync(key, Bytes("1"));
        Data.DataClient others = Raw(server);
        server.BeforeLoss = () =>
            Parallel.ForAsync(
                0,
                SessionTable.MaxSessions,
                new ParallelOptions { MaxDegreeOfParallelism = 64 },
                async (_, token) =>
                    await others.OpenSessionAsync(
                        new OpenSessionRequest { Secret = ByteString.CopyFrom(Guid.NewGuid().ToByteArray()) },
                        cancellationToken: token
                    )
            );

        await Assert.ThatAsync(
            async () => await client.PutAsync(key, Bytes("2")),
            Fails<OutcomeUnknownException>(LoomErrorCode.DeadlineExceeded, WriteOutcome.Unknown)
                .And.Message.Contains("session")
        );

        Assert.That(await VersionAsync(), Is.EqualTo(2));
        server.BeforeLoss = null;
        await client.PutAsync(key, Bytes("3"));
        await idle.PutAsync(key, Bytes("4"));
        await server.Store.PutAsync(key, Bytes("5"));
        Assert.That(await VersionAsync(), Is.EqualTo(5));
    }

    [Test]
    public async Task A_caller_without_the_secret_neither_uses_a_session_nor_reads_its_results()
    {
        Data.DataClient data = Raw(server);
        long session = await OpenAsync(data);
        await data.WriteAsync(Put(session, 1));

        foreach (WriteRequest guess in (WriteRequest[])[Put(session, 1), Put(session, 2)])
        {
            guess.Secret = ByteString.CopyFrom(new byte[Secret.Length]);
            Assert.That(await data.WriteAsync(guess), Is.EqualTo(new WriteResponse { NoSession = true }));
        }

        Assert.That((await data.WriteAsync(Put(session, 2))).Deduplicated, Is.False);
        Assert.That(await VersionAsync(), Is.EqualTo(2));
    }

    [Test]
    public async Task A_late_attempt_below_the_floor_is_never_applied()
    {
        Data.DataClient data = Raw(server);
        long session = await OpenAsync(data);
        await data.WriteAsync(Put(session, 2));

        await Assert.ThatAsync(async () => await data.WriteAsync(Put(session, 1)), Throws.InstanceOf<RpcException>());

        Assert.That(await VersionAsync(), Is.EqualTo(1));
    }

    [TestCase(0, 0)]
    [TestCase(1, 2)]
    [TestCase(1025, 1)]
    [TestCase(long.MaxValue, long.MaxValue)]
    public async Task Numbers_outside_the_window_do_not_reach_the_log(long sequence, long floor)
    {
        Data.DataClient data = Raw(server);
        WriteRequest put = Put(await OpenAsync(data), sequence);
        put.Floor = floor;

        await Assert.ThatAsync(
            async () => await data.WriteAsync(put),
            Throws.InstanceOf<RpcException>().With.Property("StatusCode").EqualTo(StatusCode.InvalidArgument)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task More_writes_than_a_session_has_places_all_apply()
    {
        await using LoomClient client = server.Connect();

        Revision[] all = await Task.WhenAll(
            Enumerable.Range(0, 1500).Select(async i => await client.PutAsync(Bytes($"{Text(key)}/{i}"), Bytes("1")))
        );

        Assert.That(all.Distinct().Count(), Is.EqualTo(1500));
    }

    private static async Task<long> OpenAsync(Data.DataClient data) =>
        (await data.OpenSessionAsync(new OpenSessionRequest { Secret = Secret })).Session;

    private static Task LetLeadAsync(TestServer next) =>
        Wait.UntilAsync(async () =>
        {
            foreach (
                TestServer leader in SharedServers.Voters.Where(voter =>
                    voter != next && voter.Store.Status.Raft.Role == ReplicaRole.Leader
                )
            )
            {
                await ((Task)leader.Store.Cluster.TransferLeadershipAsync(next.Id)).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing
                );
            }

            return next.Store.Status.Raft.Role == ReplicaRole.Leader;
        });

    private Data.DataClient Raw(TestServer at)
    {
        channels.Add(GrpcChannel.ForAddress("http://" + at.Endpoint));
        return new Data.DataClient(channels[^1]);
    }

    private WriteRequest Put(long session, long sequence) =>
        new()
        {
            Session = session,
            Secret = Secret,
            Sequence = sequence,
            Floor = sequence,
            Write = OperationRequests.Write(new PutOperation(key, default)),
        };

    private async Task<long> VersionAsync() => (await server.Store.GetAsync(key))!.Version;
}
