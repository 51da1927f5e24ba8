using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Seeds that end with more writes than some links carry. See <see cref="NarrowLinks"/>.</summary>
internal sealed class NarrowLinkSeedTests
{
    [Test]
    [Category(Tier.Full)]
    [Parallelizable(ParallelScope.All)]
    public void A_leader_behind_narrow_links_makes_way_and_leadership_comes_to_rest(
        [Range(0, 14), Values(31)] int offset
    )
    {
        SeedReport report = Simulation.Run(Swarm.FirstWithNarrowLinks + (ulong)offset);
        Assert.That(report.Failure, Is.Null, () => Program.Describe(report));
    }
}
