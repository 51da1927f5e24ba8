using System.Reflection;
using Loom.Raft.Host;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>Start and run are apart: a replica runs with all its parts, and a start that fails leaves none behind.</summary>
public sealed class RunningReplicaTests
{
    [Test]
    public void A_replica_that_runs_has_all_its_parts()
    {
        NullabilityInfoContext nullability = new();
        Assert.That(
            typeof(RunningReplica)
                .GetProperties()
                .Where(part => nullability.Create(part).ReadState != NullabilityState.NotNull)
                .Select(part => part.Name),
            Is.Empty
        );
    }

    /// <summary>The state is open, and then does not fit the log.</summary>
    [Test]
    public async Task A_start_that_fails_closes_the_state_and_leaves_the_directory_free()
    {
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        cluster.Settings().HasDisks = true;
        RaftNode first = await cluster.StartAsync("solo");
        _ = await first.ProposeAsync("a"u8.ToArray(), RaftCalls.Soon());
        await cluster.StopAsync("solo");
        Directory.Delete(cluster.DirectoryOf("solo"), recursive: true);
        ListMachine machine = new(cluster.Settings().Disk("solo"));
        RaftException error = await RaftCalls.Thrown(() => RaftNode.OpenAsync(cluster.Options("solo"), machine));
        Assert.That(error, ErrorCode.Is(RaftErrorCode.Corruption).And.Message.Contains("its tail"));
        Assert.That(machine.Closed);
        await using RaftNode next = await RaftNode.OpenAsync(cluster.Options("solo"), new ListMachine());
        await next.WaitForLeaderAsync(RaftCalls.Soon());
    }
}
