using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Seeds that end with flushes which take longer than the election timeout. See <see cref="SlowDisks"/>.</summary>
internal sealed class SlowDiskSeedTests
{
    [Test]
    [Category(Tier.Slow)]
    [Parallelizable(ParallelScope.All)]
    public void An_election_ends_on_slow_disks([Range(0, 9)] int offset)
    {
        SeedReport report = Simulation.Run(Swarm.FirstWithSlowDisks + (ulong)offset);
        Assert.That(report.Failure, Is.Null, () => Program.Describe(report));
    }
}
