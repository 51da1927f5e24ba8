using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Seeds in which processes take turns at a hot key. See <see cref="TurnTraffic"/>.</summary>
internal sealed class TurnSeedTests
{
    [Test]
    [Category(Tier.Slow)]
    [Parallelizable(ParallelScope.All)]
    public void Each_caller_gets_its_turn_through_pauses_and_restarts([Range(10, 19)] int offset)
    {
        SeedReport report = Simulation.Run(Swarm.FirstWithTurns + (ulong)offset);
        Assert.That(report.Failure, Is.Null, () => Program.Describe(report));
    }
}
