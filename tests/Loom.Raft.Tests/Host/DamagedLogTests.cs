using Loom.Raft.Log;
using Loom.Raft.Platform;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>Members with damaged logs repair each other, and keep their ids (L11). They have no checkpoints, so they need each entry.</summary>
internal sealed class DamagedLogTests
{
    private static readonly string[] Names = ["east", "west", "south"];

    [Test]
    [Category(Tier.Slow)]
    public async Task All_members_start_with_damaged_logs_and_lose_nothing()
    {
        await using InProcessCluster<RaftNode> cluster = await WrittenAsync();
        MemberId[] ids = [.. Names.Select(name => cluster[name].Status.MemberId)];
        ulong id = await StopAllAsync(cluster);
        for (int i = 0; i < Names.Length; i++)
        {
            // Each entry is damaged on two members.
            Damage(cluster.DirectoryOf(Names[i]), id, index => index % 3 != i);
        }

        await StartTogetherAsync(cluster, Names);
        await AssertAllThereAsync(cluster, 50);
        Assert.That(Names.Select(name => cluster[name].Status.MemberId), Is.EqualTo(ids));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_names_the_member_that_may_have_the_copy_and_changes_nothing()
    {
        await using InProcessCluster<RaftNode> cluster = await WrittenAsync();
        Damage(cluster.DirectoryOf("east"), await StopAllAsync(cluster), index => index == 20);
        RaftException refused = await RaftCalls.Thrown(() =>
            cluster.StartAsync("east", seekLimit: TimeSpan.FromSeconds(1))
        );
        Assert.That(
            refused,
            ErrorCode
                .Is(RaftErrorCode.Corruption)
                .And.Message.Contains("entry 20")
                .And.Message.Contains("no copy")
                .And.Message.Contains("west")
                .And.Message.Contains("and this member again")
        );

        await StartTogetherAsync(cluster, "east", "west");
        await AssertAllThereAsync(cluster, 50);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_running_leader_takes_a_damaged_entry_from_one_follower_for_the_other()
    {
        await using InProcessCluster<RaftNode> cluster = await WrittenAsync();
        await cluster.StopAsync("south");
        await WriteAsync(cluster, 50);

        // After a start no entry is in memory.
        ulong id = cluster["east"].Status.ClusterId;
        await cluster.StopAsync("east");
        await cluster.StopAsync("west");
        await cluster.StartAllAsync("east", "west");
        await AssertAllThereAsync(cluster, 100);
        string leader = await cluster.LeaderAsync();
        Damage(cluster.DirectoryOf(leader), id, index => index is 70 or 90);
        await cluster.StartAsync("south");
        await AssertAllThereAsync(cluster, 100);
        Assert.That(cluster[leader].Status.Failure, Is.Null);
    }

    private static async Task<InProcessCluster<RaftNode>> WrittenAsync()
    {
        InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        await cluster.StartAllAsync();
        await WriteAsync(cluster, 50);
        await cluster.AssertEqualAsync();
        return cluster;
    }

    private static async Task WriteAsync(InProcessCluster<RaftNode> cluster, int count)
    {
        for (int i = 0; i < count; i++)
        {
            _ = await cluster["east"].ProposeAsync(BitConverter.GetBytes(i), RaftCalls.Soon());
        }
    }

    /// <summary>Returns the id of the cluster.</summary>
    private static async Task<ulong> StopAllAsync(InProcessCluster<RaftNode> cluster)
    {
        ulong id = cluster["east"].Status.ClusterId;
        foreach (string name in Names)
        {
            await cluster.StopAsync(name);
        }
        return id;
    }

    private static Task<RaftNode[]> StartTogetherAsync(InProcessCluster<RaftNode> cluster, params string[] names) =>
        Task.WhenAll(names.Select(name => cluster.StartAsync(name)));

    private static async Task AssertAllThereAsync(InProcessCluster<RaftNode> cluster, int count)
    {
        foreach (RaftNode node in cluster.Running)
        {
            await node.WaitForLeaderAsync(RaftCalls.Soon());
        }
        _ = await cluster[await cluster.LeaderAsync()].ReadBarrierAsync(RaftCalls.Soon());
        await cluster.AssertEqualAsync();
        Assert.That(cluster.Machine("east").Payloads, Has.Count.EqualTo(count));
    }

    private static void Damage(string directory, ulong cluster, Func<long, bool> which)
    {
        string log = $"{directory}/raft";
        foreach (long sequence in SegmentHeader.SequencesIn(PosixFileSystem.Instance, log))
        {
            using IFile file = PosixFileSystem.Instance.Open(SegmentHeader.PathOf(log, sequence), create: false);
            foreach (SalvagedRecord record in SegmentSalvage.Read(PosixFileSystem.Instance, log, cluster, sequence))
            {
                if (record.EntryHeader is { Index: <= 45 or >= 60 } entry && which(entry.Index))
                {
                    file.Write(record.Place.Offset + LogRecordCodec.HeadBytes + 16, [(byte)~record.Payload.Span[16]]);
                }
            }
        }
    }
}
