using System.Globalization;
using System.Text;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Watch;

/// <summary>Alone: it measures the memory of the process.</summary>
[NonParallelizable]
internal sealed class IdleWatchesTests
{
    [Test]
    public async Task Ten_thousand_idle_watches_cost_less_than_two_kilobytes_each()
    {
        const int Count = 10_000;
        await using LoomStore store = ImmediateNode.OpenStore();
        await using LoomWatchStream stream = store.OpenWatches();
        long before = GC.GetTotalMemory(forceFullCollection: true);
        for (int i = 0; i < Count; i++)
        {
            stream.Add(
                i,
                new WatchQuery(
                    KeyRange.Single(Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"key/{i:d20}")))
                )
            );
        }

        long each = (GC.GetTotalMemory(forceFullCollection: true) - before) / Count;
        TestContext.Out.WriteLine($"{each} bytes a watch");
        Assert.That(each, Is.LessThan(2048));
        await store.PutAsync("key/00000000000000004711"u8.ToArray(), "1"u8.ToArray());
        Assert.That((await stream.NextAsync()).Watch, Is.EqualTo(4711));
    }
}
