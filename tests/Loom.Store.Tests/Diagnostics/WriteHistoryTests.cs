using Loom.Store.Diagnostics;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Store.Tests.Diagnostics;

/// <summary>Goal: a member's history shows each write at its age, for a day and no longer.</summary>
[TestFixture]
internal sealed class WriteHistoryTests
{
    private static readonly TimeSpan Sample = TimeSpan.FromSeconds(10);

    [Test]
    public void Writes_count_at_once_and_nothing_is_shown_before_the_start()
    {
        (WriteTimes times, FakeTimeProvider time) = (new(), new());
        using WriteHistory history = new(times, time);
        Add(times, 100, microseconds: 1024);
        time.Advance(Sample);
        time.Advance(Sample);
        Add(times, 20, microseconds: 1);
        time.Advance(Sample / 2);

        // Steps of ten seconds, which lie across the samples. The oldest one began before the member did.
        Assert.That(
            history.Read(TimeSpan.FromHours(1)),
            Is.EqualTo(new WriteStep[] { new(2, 8), new(5, 1024), new(10, 1024) })
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public void Ten_bad_seconds_stay_visible_for_a_day_and_are_then_forgotten()
    {
        (WriteTimes times, FakeTimeProvider time) = (new(), new());
        using WriteHistory history = new(times, time);
        Add(times, 10, microseconds: 65_536);
        time.Advance(Sample);
        for (TimeSpan passed = Sample; passed < WriteHistory.Kept; passed += Sample)
        {
            Add(times, 99, microseconds: 1024);
            Add(times, 1, microseconds: 4096);
            time.Advance(Sample);
        }

        List<WriteStep> day = history.Read(WriteHistory.Kept);
        Assert.That(day, Has.Count.EqualTo(WriteHistory.Steps));
        Assert.That(day[..^1], Is.All.EqualTo(new WriteStep(10, 1024)));
        Assert.That(day[^1], Is.EqualTo(new WriteStep(((23 * 100) + 10) / 240.0, 65_536)));

        time.Advance(Sample);
        List<WriteStep> longer = history.Read(2 * WriteHistory.Kept);
        Assert.That(longer, Has.Count.EqualTo(WriteHistory.Steps / 2));
        Assert.That(longer.Max(step => step.P99Microseconds), Is.EqualTo(1024));
    }

    private static void Add(WriteTimes times, int writes, int microseconds)
    {
        for (int i = 0; i < writes; i++)
        {
            times.Add(TimeSpan.FromMicroseconds(microseconds));
        }
    }
}
