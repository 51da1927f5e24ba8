using System.Text;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Locks;

[OnEachStore]
internal sealed class LoomElectionTests
{
    [Test]
    public async Task Who_leads_and_what_he_says_can_be_read_and_followed()
    {
        ILoomStore store = SuiteStore.Open();
        LoomElection election = new(store, "boss");
        using CancellationTokenSource stop = new();
        List<string> seen = [];
        Task following = FollowAsync(election, seen, stop.Token);
        Assert.That(await election.GetLeaderAsync(), Is.Null);
        LockHandle east = await election.CampaignAsync("east"u8.ToArray());
        await Wait.UntilAsync(() => seen.Count == 1);
        Task<LockHandle> west = election.CampaignAsync("west"u8.ToArray());
        await east.SetValueAsync("east 2"u8.ToArray());
        await east.SetValueAsync("east 3"u8.ToArray());
        await Wait.UntilAsync(() => seen.Count == 3);
        ElectionLeader leader = (await election.GetLeaderAsync(ReadConsistency.Local))!;
        Assert.That(
            (leader.KeyValue.CreateRevision.Number, leader.KeyValue.Lease, leader.KeyValue.Version),
            Is.EqualTo((east.FencingToken.Revision.Number, east.Lease, 3L))
        );
        await Wait.UntilAsync(() => store.Local().Range(new RangeQuery(KeyRange.Prefix("boss/"))).TotalCount == 2);
        await east.DisposeAsync();
        LockHandle second = await west;
        await Wait.UntilAsync(() => seen.Count == 4);
        await second.DisposeAsync();
        await Wait.UntilAsync(() => store.Local().Range(new RangeQuery(KeyRange.Prefix("boss/"))).TotalCount == 0);
        await using LockHandle third = await election.CampaignAsync("south"u8.ToArray());
        await Wait.UntilAsync(() => seen.Count == 5);
        Assert.That(seen, Is.EqualTo(new[] { "east", "east 2", "east 3", "west", "south" }));
        await stop.CancelAsync();
        Assert.That(async () => await following, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(async () => await east.SetValueAsync(default), Throws.TypeOf<FenceLostException>());
    }

    /// <summary>Compacted away: it goes on with what is there.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task Who_follows_survives_compactions_and_says_nothing_twice()
    {
        ILoomStore store = SuiteStore.Open();
        LoomElection election = new(store, "boss");
        using CancellationTokenSource stop = new();
        List<string> seen = [];
        Task following = FollowAsync(election, seen, stop.Token);
        await using LockHandle east = await election.CampaignAsync("0"u8.ToArray());
        for (int i = 1; i <= 100; i++)
        {
            await store.Local().Maintenance.CompactAsync(await east.SetValueAsync(Encoding.ASCII.GetBytes($"{i}")));
        }

        await Wait.UntilAsync(() => seen.Count > 0 && seen[^1] == "100");
        Assert.That(seen.Select(int.Parse), Is.Ordered.And.Unique);
        await stop.CancelAsync();
        Assert.That(async () => await following, Throws.InstanceOf<OperationCanceledException>());
    }

    private static async Task FollowAsync(LoomElection election, List<string> seen, CancellationToken stop)
    {
        await foreach (ElectionLeader leader in election.ObserveAsync(stop))
        {
            seen.Add(Encoding.UTF8.GetString(leader.KeyValue.Value.Span));
        }
    }
}
