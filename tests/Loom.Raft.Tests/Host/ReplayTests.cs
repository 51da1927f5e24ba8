using Loom.Raft.Log;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>
/// A member replays its log with a state machine whose rules have changed (rule L13). A machine without a disk takes no
/// checkpoint, so each start is one after a crash.
/// </summary>
[Category(Tier.Slow)]
internal sealed class ReplayTests
{
    private const int Writes = 12;

    /// <summary>No batch of the log follows the last write, so only the mark says that it was committed.</summary>
    [Test]
    public async Task A_changed_result_of_any_write_stops_the_member_and_the_first_build_still_has_all(
        [Values(1, Writes)] int changed
    )
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("a");
        await cluster.StartAsync("a");
        long last = await WriteAsync(cluster["a"]);
        await cluster.StopAsync("a");

        // This build could save its wrong state: in the replay, and when it closes.
        cluster.Settings().HasDisks = true;
        cluster.Settings().OtherRuleFrom = changed;
        RaftNode other = await cluster.StartAsync("a", options => options.SnapshotCount = 1);
        Assert.That(other.RecoveredCommitIndex, Is.EqualTo(last));
        await other.WaitAsync(status => status.Failure is not null, RaftCalls.Soon());
        Assert.That(other.Status.Failure, Does.Contain($"at entry {last}").And.Contain(AppliedMark.OwnWriter));
        await Assert.ThatAsync(async () => await other.ReadBarrierAsync(), ErrorCode.IsThrown(RaftErrorCode.Failed));
        await cluster.StopAsync("a");

        cluster.Settings().OtherRuleFrom = int.MaxValue;
        await (await cluster.StartAsync("a")).ReadBarrierAsync(RaftCalls.Soon());
        Assert.That(cluster.Machine("a").Payloads, Has.Count.EqualTo(Writes));

        // The message advises an orderly stop of the first build. The other one then has nothing to replay.
        cluster.Settings().OtherRuleFrom = changed;
        await (await cluster.RestartAsync("a")).ProposeAsync(new byte[] { 1 }, RaftCalls.Soon());
        Assert.That(cluster.Machine("a").Payloads, Has.Count.EqualTo(Writes + 1));
    }

    [Test]
    public async Task A_long_replay_takes_no_checkpoint_before_it_is_verified()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("a");
        await cluster.StartAsync("a");

        // The replay needs several batches for these.
        for (int i = 0; i < 24; i++)
        {
            await cluster["a"].ProposeAsync(new byte[1 << 20], RaftCalls.Soon());
        }
        await cluster.StopAsync("a");

        cluster.Settings().HasDisks = true;
        cluster.Settings().OtherRuleFrom = 1;
        RaftNode other = await cluster.StartAsync("a", options => options.SnapshotCount = 1);
        await other.WaitAsync(status => status.Failure is not null, RaftCalls.Soon());
        await cluster.StopAsync("a");

        Assert.That(other.Status.AppliedIndex, Is.Positive, "some batches were applied before the last");
        Assert.That(cluster.Settings().Disk("a").Newest, Is.Null);
    }

    [Test]
    public async Task A_refused_member_copies_the_data_of_the_others_once_its_directory_is_moved_away()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        cluster.Settings().OtherRuleFrom = Writes;
        await cluster.StartAllAsync();
        await WriteAsync(cluster["south"]);
        await cluster.StopAsync("south");
        cluster.Settings().OtherRuleFrom = 1;
        await (await cluster.StartAsync("south")).WaitAsync(status => status.Failure is not null, RaftCalls.Soon());
        await cluster.StopAsync("south");

        Directory.Move(cluster.DirectoryOf("south"), cluster.At("refused"));
        cluster.Settings().OtherRuleFrom = Writes;
        await cluster.StartAsync("south");

        await Wait.UntilAsync(() => cluster.Machine("south").Payloads.Count == Writes);
        await cluster.AssertEqualAsync();
    }

    /// <summary>The hash of a wrong state must not keep the correct build from replaying the log (rule S5).</summary>
    [Test]
    public async Task A_member_whose_state_was_found_wrong_starts_with_the_build_of_the_majority()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await cluster.StopAsync("south");
        cluster.Settings().OtherRuleFrom = 1;
        RaftNode wrong = await cluster.StartAsync("south");
        cluster.Machine("south").OnChunk = () => throw new IOException("no snapshot replaces this state");
        await WriteAsync(cluster["east"]);
        await wrong.WaitAsync(status => status.QuarantinedAt > 0, RaftCalls.Soon());

        cluster.Settings().OtherRuleFrom = int.MaxValue;
        await (await cluster.RestartAsync("south")).ReadBarrierAsync(RaftCalls.Soon());

        Assert.That(cluster.Machine("south").Payloads, Has.Count.EqualTo(Writes));
    }

    private static async Task<long> WriteAsync(RaftNode node)
    {
        long index = 0;
        for (byte i = 0; i < Writes; i++)
        {
            index = (await node.ProposeAsync(new[] { i }, RaftCalls.Soon())).Index;
        }

        return index;
    }
}
