using Loom.Store.Inspection;
using NUnit.Framework;

namespace Loom.Store.Tests.Diagnostics;

/// <summary>The doctor soon sees a disk that has become slow, and blames no disk for one stall.</summary>
internal sealed class FlushTimesTests
{
    [TestCase(0, 1.1, 64, 1)]
    [TestCase(1, 12, 10, 1)]
    [TestCase(5, 1.1, 10, 1100)]
    [TestCase(13, 0.4, 13, 400)]
    public void After_many_quick_flushes_come_slow_ones(int slow, double seconds, int counted, double median)
    {
        using FlushTimes times = new("no member's directory");
        foreach (double flush in Enumerable.Repeat(0.001, 100).Concat(Enumerable.Repeat(seconds, slow)))
        {
            times.Add(flush);
        }

        Assert.That(times.Recent(), Is.EqualTo((counted, median)));
    }
}
