using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Seeds in which each member keeps its log for the members that are missing (L9).</summary>
internal sealed class RebootSeedTests
{
    [Test]
    [Category(Tier.Full)]
    [Parallelizable(ParallelScope.All)]
    public void The_log_for_a_missing_member_breaks_no_rule([Range(0, 9)] int offset)
    {
        SeedReport report = Simulation.Run(Swarm.FirstWithReboots + (ulong)offset);
        Assert.That(report.Failure, Is.Null, () => Program.Describe(report));
    }
}
