using System.Text;
using Loom.Store.Mvcc;
using Loom.Store.State;
using NUnit.Framework;

namespace Loom.Store.Tests.State;

internal sealed class FoundKeysTests
{
    [Test]
    public void Keys_keep_their_numbers_and_are_sorted_however_many_were_expected(
        [Values(0, 4096, 100_000)] int expected
    )
    {
        string[] names = [.. Enumerable.Range(0, 4096).Select(i => $"all/{i % 7}/the same for long/{i}")];
        new Random(1).Shuffle(names);
        FoundKeys keys = new(new KeyIndex.Loader(), expected);
        for (int i = 0; i < 2 * names.Length; i++)
        {
            int number = keys.Find(Encoding.ASCII.GetBytes(names[i % names.Length]), out bool isNew);
            Assert.That((number, isNew), Is.EqualTo((i % names.Length, i < names.Length)));
        }

        Assert.That(keys.InKeyOrder().Select(number => names[number]), Is.EqualTo(names.Order(StringComparer.Ordinal)));
    }
}
