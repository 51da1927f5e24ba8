using Grpc.Core;
using Loom.Etcd.Protos;
using Loom.Scenarios.Histories;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios;

/// <summary>
/// Goal: a datacenter dies in silence, and callers elsewhere see no error. Method: its processes are stopped by a signal,
/// so no connection is reset. `bench failover` measures the times.
/// </summary>
[Category(Tier.Slow)]
public sealed class SilentDeathTests
{
    /// <summary>Each frozen member would hold the observer for 2 s, and it refuses calls after 3 s.</summary>
    [Test]
    [Category(Tier.Full)]
    public async Task An_observer_does_not_dial_the_neighbours_of_its_silent_source_first()
    {
        string[] members = ["a@east", "b@east/standby", "c@east/standby", "d@east/standby", "e@west", "f@south"];
        await using Site site = new(await new ProcessCluster(members) { HasAllFlags = true }.ServeAsync());
        LoomStore observer = await site.ObserveAsync("east");
        await Wait.UntilAsync(() =>
            observer.Status.Configuration.Find(observer.Status.Raft.Source)?.Datacenter == "east"
        );

        site.Cluster.In("east").ToList().ForEach(member => member.Pause());
        await Wait.UntilAsync(() =>
        {
            Assert.That(observer.Status.Raft.NoQuorum, Is.False);
            return observer.Status.Configuration.Find(observer.Status.Raft.Source) is { Datacenter: not "east" };
        });
        await Site.PutAsync(observer, "after");
    }

    /// <summary>Kubernetes sends this header with each call, and takes the refusal for a lost server.</summary>
    [Test]
    public async Task Calls_that_require_a_leader_wait_for_the_failover_and_the_log_tells_of_it()
    {
        using ProcessCluster cluster = await Clusters.NewThree(null, "--election-timeout", "4s").ServeAsync();
        string[] status = ["status", "-o", "table", "--endpoints", cluster["east"].Endpoint];
        string said = await Wait.UntilAsync(
            () => Task.FromResult(Site.Try(status)),
            text => text.Contains("\nfailover: ", StringComparison.Ordinal)
        );
        MemberProcess leader = cluster.Members.Single(member =>
            said.Contains($"failover: if {member.Name} dies now, ", StringComparison.Ordinal)
        );
        Assert.That(said, Does.Match(@"dies now, (east|west|south) takes over in about \d+ ms\n"));
        MemberProcess[] survivors = [.. cluster.Members.Where(member => member != leader)];

        leader.Pause();
        await Task.WhenAll(survivors.Select(PutUntilToldAsync));

        async Task PutUntilToldAsync(MemberProcess member)
        {
            Metadata requiresLeader = new() { { "hasleader", "true" } };
            PutRequest put = new() { Key = Google.Protobuf.ByteString.CopyFromUtf8(member.Name) };
            List<Task> puts = [];
            await Wait.UntilAsync(() =>
            {
                puts.Add(member.Kv().PutAsync(put, requiresLeader).ResponseAsync);
                return survivors.Any(one =>
                    one.Error.Contains($"has taken over from {leader.Name}", StringComparison.Ordinal)
                );
            });
            await Task.WhenAll(puts);
        }
    }
}
