using Loom.Raft.Platform;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>
/// S6 with real threads and files: nobody gets space for a new segment, as on a full disk. (Full file systems of their
/// own: Loom.Scenarios.)
/// </summary>
[NonParallelizable]
public sealed class FullDiskTests
{
    // More than the rest of a segment and two spares, which are the reserve; less than what may wait in a member (64
    // MiB).
    private const int Writes = 34;
    private static readonly byte[] Large = new byte[1_800_000];

    [Test]
    [Category(Tier.Slow)]
    public async Task A_lone_member_pauses_and_goes_on_by_itself()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        FullFiles disk = new();
        await using RaftNode node = await RaftNode.OpenAsync(
            RaftNode.SettingsFor(cluster.Options("solo"), 5) with
            {
                Files = disk,
            },
            new ListMachine()
        );
        _ = await node.ProposeAsync(Large, RaftCalls.Soon());
        disk.Full = true;
        Task<ProposalResult>[] calls = [.. Enumerable.Range(0, Writes).Select(_ => node.ProposeAsync(Large).AsTask())];
        await node.WaitAsync(status => status.LogPause is not null, RaftCalls.Soon());
        RaftNodeStatus paused = node.Status;
        Assert.That(paused.LogPause, Does.Contain("No space left"));
        Assert.That((paused.Failure, paused.Role), Is.EqualTo(((string?)null, ReplicaRole.Leader)));
        Assert.That(
            calls.Count(call => call.IsCompletedSuccessfully),
            Is.GreaterThan(15).And.LessThan(Writes),
            "what the reserve holds was acknowledged, and nothing else"
        );
        disk.Full = false;
        await Task.WhenAll(calls).WaitAsync(Wait.Timeout);
        await node.WaitAsync(status => status.LogPause is null, RaftCalls.Soon());
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_paused_member_closes_in_time_and_keeps_what_it_acknowledged()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        FullFiles disk = new();
        ListMachine machine = new();
        int acknowledged;
        await using (
            RaftNode node = await RaftNode.OpenAsync(
                RaftNode.SettingsFor(cluster.Options("solo"), 6) with
                {
                    Files = disk,
                },
                machine
            )
        )
        {
            _ = await node.ProposeAsync(Large, RaftCalls.Soon());
            disk.Full = true;
            Task<ProposalResult>[] calls =
            [
                .. Enumerable.Range(0, Writes).Select(_ => node.ProposeAsync(Large).AsTask()),
            ];
            await node.WaitAsync(status => status.LogPause is not null, RaftCalls.Soon());
            await node.DisposeAsync().AsTask().WaitAsync(Wait.Timeout);
            foreach (Task<ProposalResult> call in calls)
            {
                await call.ContinueWith(static _ => { }, TaskScheduler.Default);
            }
            acknowledged = 1 + calls.Count(call => call.IsCompletedSuccessfully);
        }

        ListMachine again = new();
        await using RaftNode next = await RaftNode.OpenAsync(cluster.Options("solo"), again);
        _ = await next.ReadBarrierAsync(RaftCalls.Soon());
        Assert.That(again.Payloads, Has.Count.GreaterThanOrEqualTo(acknowledged));
    }

    /// <summary>
    /// Nothing is acknowledged by it and it leads no more, but it lives, and catches up when there is space.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_leader_with_a_full_disk_hands_over_and_catches_up_later()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewThree();
        SortedDictionary<string, FullFiles> disks = new(StringComparer.Ordinal);
        SortedDictionary<string, RaftNode> nodes = new(StringComparer.Ordinal);
        ulong seed = 99;
        foreach (string name in new[] { "east", "west", "south" })
        {
            disks[name] = new FullFiles();
            RaftNodeOptions options = cluster.Options(name);

            // Writes are refused when no leader was heard for three of them: a loaded machine must not come near that.
            options.ElectionTimeout = TimeSpan.FromSeconds(2);
            nodes[name] = await RaftNode.OpenAsync(
                RaftNode.SettingsFor(options, seed++) with
                {
                    Files = disks[name],
                },
                new ListMachine()
            );
        }

        foreach (RaftNode node in nodes.Values)
        {
            await node.WaitForLeaderAsync(RaftCalls.Soon());
        }
        string leader = nodes.First(n => n.Value.Status.Role == ReplicaRole.Leader).Key;
        RaftNode other = nodes.First(n => n.Key != leader).Value;
        disks[leader].Full = true;
        int refused = 0;
        for (int i = 0; i < Writes; i++)
        {
            try
            {
                _ = await other.ProposeAsync(Large);
            }
            catch (RaftException)
            {
                refused++;
            }
        }

        Assert.That(refused, Is.Zero, "the other two go on");
        await nodes[leader].WaitAsync(status => status.Role != ReplicaRole.Leader, RaftCalls.Soon());
        RaftNodeStatus full = nodes[leader].Status;
        Assert.That((full.LogPause is not null, full.Failure), Is.EqualTo((true, (string?)null)));
        disks[leader].Full = false;
        long committed = other.Status.CommitIndex;
        await nodes[leader]
            .WaitAsync(status => status.AppliedIndex >= committed && status.LogPause is null, RaftCalls.Soon());
        foreach (RaftNode node in nodes.Values)
        {
            await node.DisposeAsync();
        }
    }

    /// <summary>
    /// Apply waits before the first entry, says why, serves what is applied, and goes on; a close does not wait for it.
    /// </summary>
    [Test]
    public async Task An_applier_without_space_waits_and_goes_on_by_itself()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        RaftNode node = await cluster.StartAsync("solo");
        ListMachine machine = cluster.Machine("solo");
        _ = await node.ProposeAsync("a"u8.ToArray(), RaftCalls.Soon());
        machine.Problem = "no space for records";
        Task<ProposalResult> call = node.ProposeAsync("b"u8.ToArray(), RaftCalls.Soon()).AsTask();
        await node.WaitAsync(status => status.ApplyPause == "no space for records", RaftCalls.Soon());
        Assert.That(
            (call.IsCompleted, machine.Payloads.Count, node.Status.Failure),
            Is.EqualTo((false, 1, (string?)null))
        );
        machine.Problem = null;
        Assert.That((await call).Result, Is.EqualTo(2));
        await node.WaitAsync(status => status.ApplyPause is null, RaftCalls.Soon());

        machine.Problem = "again";
        Task<ProposalResult> open = node.ProposeAsync("c"u8.ToArray(), RaftCalls.Soon()).AsTask();
        await node.WaitAsync(status => status.ApplyPause is not null, RaftCalls.Soon());
        await cluster.StopAsync("solo").WaitAsync(Wait.Timeout);
        Assert.That(machine.Closed);
        Assert.That(
            (await RaftCalls.Thrown(async () => await open)).Outcome,
            Is.EqualTo(WriteOutcome.Unknown),
            "it is in the log"
        );
        RaftNode again = await cluster.StartAsync("solo");
        _ = await again.ReadBarrierAsync(RaftCalls.Soon());
        Assert.That(cluster.Machine("solo").Payloads, Has.Count.EqualTo(3));
    }

    /// <summary>
    /// What was applied entry by entry is handed out at a restart as one work, which may ask for more at once than
    /// there is; whatever of it fits is applied.
    /// </summary>
    [Test]
    public async Task On_a_nearly_full_disk_a_replay_takes_in_what_fits()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        await using (RaftNode node = await RaftNode.OpenAsync(cluster.Options("solo"), new ListMachine()))
        {
            for (int i = 0; i < 40; i++)
            {
                _ = await node.ProposeAsync(new byte[] { (byte)i }, RaftCalls.Soon());
            }
        }

        ListMachine machine = new() { Space = 37 };
        await using RaftNode again = await RaftNode.OpenAsync(cluster.Options("solo"), machine);
        await again.WaitAsync(status => status.ApplyPause is not null, RaftCalls.Soon());
        Assert.That(machine.Payloads.Select(payload => (int)payload[0]), Is.EqualTo(Enumerable.Range(0, 37)));
        machine.Space = int.MaxValue;
        _ = await again.ReadBarrierAsync(RaftCalls.Soon());
        Assert.That(machine.Payloads.Select(payload => (int)payload[0]), Is.EqualTo(Enumerable.Range(0, 40)));
        Assert.That((await again.ProposeAsync(new byte[] { 40 }, RaftCalls.Soon())).Result, Is.EqualTo(41));
    }

    [Test]
    public async Task A_new_member_without_space_for_its_log_is_told_what_to_do()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        RaftException refused = await RaftCalls.Thrown(async () =>
            await RaftNode.OpenAsync(
                RaftNode.SettingsFor(cluster.Options("solo"), 5) with
                {
                    Files = new FullFiles { Full = true },
                },
                new ListMachine()
            )
        );
        Assert.That(refused.Code, Is.EqualTo(RaftErrorCode.CannotOpen));
        Assert.That(refused.Message, Does.Contain("No space left").And.Contain("Free some space"));

        // The directory is not locked, and what the first attempt left is no obstacle.
        _ = await (await cluster.StartAsync("solo")).ReadBarrierAsync(RaftCalls.Soon());
    }

    private sealed class FullFiles : IFileSystem
    {
        private readonly PosixFileSystem real = PosixFileSystem.Instance;

        public volatile bool Full;

        public bool FileExists(string path) => real.FileExists(path);

        public void CreateDirectory(string path) => real.CreateDirectory(path);

        public IReadOnlyList<string> ListFiles(string directory) => real.ListFiles(directory);

        public IFile Open(string path, bool create) => new FullFile(real.Open(path, create), this);

        public void Rename(string from, string to) => real.Rename(from, to);

        public void Delete(string path) => real.Delete(path);

        public void FlushDirectory(string path) => real.FlushDirectory(path);
    }

    private sealed class FullFile(IFile real, FullFiles owner) : IFile
    {
        public long Length => real.Length;

        public int Read(long offset, Span<byte> buffer) => real.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => real.Write(offset, bytes);

        public void SetLength(long length) => real.SetLength(length);

        public void Allocate(long length)
        {
            if (owner.Full)
            {
                throw new NoSpaceException("No space left on device (errno 28)");
            }
            real.Allocate(length);
        }

        public void Flush() => real.Flush();

        public void Dispose() => real.Dispose();
    }
}
