using Loom.Raft.Tests.Transport;
using Loom.TestSupport;
using Microsoft.Extensions.Logging;
using NUnit.Framework;

namespace Loom.Raft.Tests.Host;

/// <summary>All writes wait for the applier, so what holds it up is named.</summary>
public sealed class LongApplyTests
{
    [Test]
    [Category(Tier.Slow)]
    public async Task An_entry_that_takes_over_a_second_leaves_one_line()
    {
        LogLines log = new();
        await using InProcessCluster<RaftNode> cluster = RaftNodeKind.NewCluster("solo");
        RaftNode node = await cluster.StartAsync("solo", options => options.LoggerFactory = new Factory(log));
        await node.ProposeAsync(new byte[10], RaftCalls.Soon());
        cluster.Machine("solo").OnApply = () => Thread.Sleep(1100);
        ProposalResult slow = await node.ProposeAsync(new byte[321], RaftCalls.Soon());
        cluster.Machine("solo").OnApply = null;
        await node.ProposeAsync(new byte[10], RaftCalls.Soon());
        string line = log.Lines.Single(l => l.Contains("Applying took", StringComparison.Ordinal));
        Assert.That(line, Does.Contain($"entry {slow.Index}: a list item of 321 bytes").And.Contain("7 keys"));
    }

    private sealed class Factory(ILogger log) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => log;

        public void AddProvider(ILoggerProvider provider) { }

        public void Dispose() { }
    }
}
