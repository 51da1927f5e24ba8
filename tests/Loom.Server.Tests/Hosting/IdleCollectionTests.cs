using Loom.Server.Hosting;

namespace Loom.Server.Tests.Hosting;

[TestFixture]
internal sealed class IdleCollectionTests
{
    private const long MiB = 1 << 20;

    [Test]
    public void It_collects_once_when_a_load_has_been_over_for_three_seconds() =>
        Assert.That(Collections(1000, 50, [20, 40, 40, 40, 41, 41, 41, 41, 41, 41, 41, 41]), Is.EqualTo((int[])[7]));

    [Test]
    public void A_little_garbage_is_not_worth_it() => Assert.That(Collections(1000, 50, [7, 7, 7, 7, 7]), Is.Empty);

    [TestCase(1000, 128, 1)]
    [TestCase(1000, 129, 0)]
    [TestCase(5000, 129, 0)]
    [TestCase(100, 50, 0)]
    public void The_pause_stays_a_small_part_of_the_election_timeout(int timeout, int heap, int collections) =>
        Assert.That(Collections(timeout, heap, [20, 20, 20, 20, 20]), Has.Length.EqualTo(collections));

    /// <summary>The seconds at which it collects. Sizes are in MiB, and the timeout in ms.</summary>
    private static int[] Collections(int timeout, int heap, int[] allocated)
    {
        IdleCollection memory = new(TimeSpan.FromMilliseconds(timeout));
        return
        [
            .. Enumerable.Range(0, allocated.Length).Where(second => memory.IsDue(allocated[second] * MiB, heap * MiB)),
        ];
    }
}
