using NUnit.Framework;

namespace Loom.Simulation.FirstFlags;

/// <summary>Each seed of the simulator runs the model, too. Here it runs alone, for many more seeds.</summary>
internal sealed class FirstFlagsTests
{
    [Test]
    [Category(Tier.Slow)]
    public void At_most_one_cluster_serves_when_emptied_directories_start_with_their_first_flags()
    {
        int ended = Enumerable.Range(1, 1000).Count(seed => FirstFlagsModel.Run((ulong)seed));
        Assert.That(ended, Is.GreaterThan(20), "too few second clusters formed behind a cut");
    }
}
