using Loom.Raft.Consensus;
using Loom.Raft.Proposals;
using Loom.Raft.Replica;
using NUnit.Framework;

namespace Loom.Raft.Tests.Replica;

/// <summary>
/// How far the log is cut: the entries 1 to 1000 of 10 bytes each are in it, all applied, the checkpoint before the
/// newest stands at 900.
/// </summary>
public sealed class LogRetentionTests
{
    private const long Reboot = 900_000_000_000;

    private static readonly MemberId Absent = new(2);
    private static readonly ReplicaOptions Options = new()
    {
        Id = new MemberId(1),
        Incarnation = 1,
        Seed = 1,
        ClusterId = 1,
        SnapshotCatchUpEntries = 50,
        SnapshotCatchUpBytes = 2500,
        MaxRetainedBytes = 3000,
        MaxPinnedBytes = 6000,
    };
    private MemoryReplicaLog log = null!;

    [SetUp]
    public void SetUp()
    {
        log = new MemoryReplicaLog();
        log.Append([.. Enumerable.Range(1, 1000).Select(i => new Entry(i, 1, EntryKind.Command, i, new byte[10]))]);
        log.Completed(log.TakeBatch(), null);
    }

    [Test]
    public void Never_above_the_checkpoint_before_the_newest()
    {
        Assert.That(Limit(previous: 900), Is.EqualTo(900));
        Assert.That(
            Limit(previous: 0),
            Is.Zero,
            "with one checkpoint alone nothing is cut: it may turn out to be damaged"
        );
        log.TruncateBelow(950);
        Assert.That(Limit(previous: 900), Is.EqualTo(950), "and never back");
    }

    [Test]
    public void A_tail_stays_for_members_a_little_behind_unless_it_is_large()
    {
        Assert.That(Limit(previous: 1000), Is.EqualTo(950));
        Assert.That(
            Limit(previous: 1000, options: Options with { SnapshotCatchUpEntries = 800 }),
            Is.EqualTo(750),
            "2500 bytes are 250 entries"
        );
        Assert.That(Limit(previous: 600, options: Options with { SnapshotCatchUpEntries = 800 }), Is.EqualTo(600));
    }

    [Test]
    public void A_leader_keeps_what_a_member_that_it_hears_lacks_up_to_a_bound()
    {
        Assert.That(Limit(peers: [Peer(match: 800)]), Is.EqualTo(800));
        Assert.That(Limit(peers: [Peer(match: 800), Peer(match: 700), Peer(match: 999)]), Is.EqualTo(700));
        Assert.That(Limit(peers: [Peer(match: 699)]), Is.EqualTo(900), "3010 bytes: a snapshot is shorter");
        Assert.That(
            Limit(peers: [Peer(match: 800, heard: -10_000_000_001)]),
            Is.EqualTo(900),
            "silent for more than ten election timeouts"
        );
        Assert.That(
            Limit(peers: [Peer(match: 0, needsSnapshot: true)]),
            Is.EqualTo(900),
            "what it needs has left the log already"
        );
    }

    [Test]
    public void Of_a_member_that_is_probed_nothing_is_known()
    {
        log.TruncateBelow(750);
        Assert.That(Limit(peers: [Peer(match: 0, replicating: false)]), Is.EqualTo(750));
        Assert.That(
            Limit(peers: [Peer(match: 0, replicating: false)], options: Options with { MaxRetainedBytes = 2000 }),
            Is.EqualTo(900),
            "but it does not hold the log for ever"
        );
    }

    [Test]
    public void A_snapshot_under_way_keeps_the_log_up_to_a_larger_bound()
    {
        log.TruncateBelow(300);
        Assert.That(Limit(pins: [450]), Is.EqualTo(450));
        Assert.That(Limit(pins: [390]), Is.EqualTo(900), "6100 bytes");
        Assert.That(Limit(pins: [200, 390, 450]), Is.EqualTo(450), "each member counts by itself");
    }

    [Test]
    public void The_log_is_kept_for_a_missing_member_until_a_reboot_would_be_over()
    {
        LogRetention retention = Awaiting();
        PeerView[] silent = [Peer(match: 800, replicating: false)];
        retention.NoteMissing(Reboot - 1, [Absent]);
        Assert.That(retention.Limit(Reboot - 1, 900, 1000, log, silent, []), Is.EqualTo(800));
        Assert.That(retention.Limit(Reboot, 900, 1000, log, silent, []), Is.EqualTo(900));

        retention.NoteMissing(Reboot, []);
        retention.NoteMissing(Reboot, [Absent]);
        Assert.That(retention.Limit(Reboot, 900, 1000, log, silent, []), Is.EqualTo(800), "its next absence");
    }

    [Test]
    public void A_follower_keeps_its_log_for_a_missing_member_up_to_the_bound_and_then_not_again()
    {
        log.TruncateBelow(700);
        LogRetention retention = Awaiting();
        Assert.That(retention.Limit(1, 900, 1000, log, [], []), Is.EqualTo(700));

        log.Append([new Entry(1001, 1, EntryKind.Command, 1001, new byte[10])]);
        Assert.That(retention.Limit(2, 800, 1000, log, [], []), Is.EqualTo(800), "3010 bytes");
        log.TruncateBelow(800);
        retention.NoteMissing(3, [Absent]);
        Assert.That(retention.Limit(3, 900, 1000, log, [], []), Is.EqualTo(900));
    }

    [Test]
    public void The_log_for_a_missing_member_gives_way_to_the_disk()
    {
        log.TruncateBelow(700);
        LogRetention retention = Awaiting();
        Assert.That(retention.GiveUpMissing(1), Is.True);
        Assert.That(retention.Limit(1, 900, 1000, log, [], []), Is.EqualTo(900));
        Assert.That(retention.GiveUpMissing(2), Is.False);
    }

    private static LogRetention Awaiting()
    {
        LogRetention retention = new(Options with { RebootTime = Reboot });
        retention.NoteMissing(0, [Absent]);
        return retention;
    }

    private long Limit(
        long previous = 900,
        ReplicaOptions? options = null,
        long[]? pins = null,
        params PeerView[] peers
    ) => new LogRetention(options ?? Options).Limit(0, previous, 1000, log, peers, pins ?? []);

    private static PeerView Peer(long match, long heard = 0, bool replicating = true, bool needsSnapshot = false) =>
        new(new MemberId(2), match, match + 1, heard, 0, replicating && !needsSnapshot, needsSnapshot, Forgot: false);
}
