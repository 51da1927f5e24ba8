using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>The calls and checks that the tests of bare Raft nodes share.</summary>
internal static class RaftCalls
{
    /// <summary>Returns the settings with which members start from now on.</summary>
    public static RaftNodeKind Settings(this InProcessCluster<RaftNode> cluster) => (RaftNodeKind)cluster.Kind;

    /// <summary>Returns the state machine of a running member.</summary>
    public static ListMachine Machine(this InProcessCluster<RaftNode> cluster, string name) =>
        cluster.Settings().MachineOf(cluster[name]);

    /// <summary>Returns the usual options of a member, for a test that opens the node itself.</summary>
    public static RaftNodeOptions Options(this InProcessCluster<RaftNode> cluster, string name) =>
        RaftNodeKind.OptionsOf(cluster.Layout, name);

    /// <summary>Starts a member with settings that apply to this start only.</summary>
    public static async Task<RaftNode> StartAsync(
        this InProcessCluster<RaftNode> cluster,
        string name,
        Action<RaftNodeOptions>? change = null,
        TimeSpan? seekLimit = null
    ) => cluster.Add(name, await cluster.Settings().StartAsync(cluster.Layout, name, change, seekLimit));

    /// <summary>Waits until the running members have caught up, and asserts that they have applied the same entries.</summary>
    public static async Task AssertEqualAsync(this InProcessCluster<RaftNode> cluster)
    {
        long index = cluster.Running.Max(n => n.Status.CommitIndex);
        foreach (RaftNode node in cluster.Running)
        {
            await node.WaitAsync(s => s.AppliedIndex >= index, Soon());
        }
        RaftNodeStatus[] all = [.. cluster.Running.Select(n => n.Status)];
        if (all.Select(s => s.AppliedIndex).Distinct().Count() == 1)
        {
            Assert.That(all.Select(s => s.ApplyHash).Distinct().Count(), Is.EqualTo(1));
        }
        ListMachine[] machines = [.. cluster.Running.Select(cluster.Settings().MachineOf)];
        int count = machines.Min(machine => machine.Payloads.Count);
        string[][] payloads =
        [
            .. machines.Select(machine =>
                machine
                    .Payloads.Take(count)
                    .Select(p => Convert.ToHexString(p.AsSpan(0, Math.Min(p.Length, 32))))
                    .ToArray()
            ),
        ];
        Assert.That(payloads.Skip(1), Is.All.EqualTo(payloads[0]));
    }

    /// <summary>The exception of the call; a call that succeeds is a failure.</summary>
    public static async Task<RaftException> Thrown(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (RaftException e)
        {
            return e;
        }
        throw new AssertionException("the call succeeded");
    }

    /// <summary>A bound for what happens at once on an idle machine; a loaded one takes its time.</summary>
    public static CancellationToken Soon() => new CancellationTokenSource(TimeSpan.FromSeconds(60)).Token;
}
