using Loom.Platform;
using NUnit.Framework;

namespace Loom.Raft.Tests.Platform;

public sealed class LogThrottleTests
{
    [Test]
    public void A_line_that_comes_each_second_is_written_less_and_less_often_and_after_a_rest_at_once()
    {
        LogThrottle throttle = new();
        Assert.That(Passing(throttle, 0, 100), Is.EqualTo(new[] { 0, 1, 3, 7, 15, 31, 63 }));
        Assert.That(Passing(throttle, 2000, 5), Is.EqualTo(new[] { 2000, 2001, 2003 }));
    }

    [Test]
    public void The_pause_grows_to_ten_minutes() =>
        Assert.That(
            Passing(new LogThrottle(firstSeconds: 5), 0, 3000),
            Is.EqualTo(new[] { 0, 5, 15, 35, 75, 155, 315, 635, 1235, 1835, 2435 })
        );

    [Test]
    public void A_line_that_a_client_causes_comes_again_after_ten_seconds() =>
        Assert.That(Passing(LogThrottle.EveryTenSeconds(), 5, 25), Is.EqualTo(new[] { 5, 15, 25 }));

    private static int[] Passing(LogThrottle throttle, int from, int seconds) =>
        [.. Enumerable.Range(from, seconds).Where(second => throttle.TryTake(second * 1_000_000_000L))];
}
