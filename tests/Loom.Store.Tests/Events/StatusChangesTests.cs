using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Events;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Store.Tests.Events;

/// <summary>A member looks at its configuration once a second. So one look may find several entries at once.</summary>
internal sealed class StatusChangesTests
{
    [TestCase("2GiB", 0)]
    [TestCase("8GiB", 1)]
    public void A_change_right_after_the_first_values_is_an_event_and_the_first_values_are_none(
        string quota,
        int events
    )
    {
        using RecordedLog log = new(LogLevel.Information);
        StatusChanges changes = new(log.CreateLogger("test"), new LoomOptions());
        RaftNodeStatus status = new() { ClusterId = 1 };
        Configuration formed = new(PlacementGoal.Majority, [], []);

        changes.Tick(status, formed);
        changes.Tick(status, formed.WithSetting("quota", quota)!);

        Assert.That(log.Lines, Has.Exactly(events).Items.And.All.Contains("The setting quota is now '8GiB'"));
    }

    [Test]
    public void A_failover_is_one_event_with_its_three_times()
    {
        using RecordedLog log = new(LogLevel.Warning);
        StatusChanges changes = new(log.CreateLogger("test"), new LoomOptions());
        Member former = new(new MemberId(7), 1, "south1", "south", MemberRole.Voter, [], []);
        Configuration members = new(PlacementGoal.Majority, [former], []);
        RaftNodeStatus status = new()
        {
            ClusterId = 1,
            LastFailover = new Failover(2, former.Id, 179_000_000, 31_000_000, 21_000_000),
        };

        changes.Tick(status, members);
        changes.Tick(status, members);

        const string Text =
            "taken over from south1 in south in 231 ms: 179 ms to notice, 31 ms to elect, 21 ms to the first commit";
        Assert.That(log.Lines, Has.Exactly(1).Items.And.All.Contains(Text));
    }
}
