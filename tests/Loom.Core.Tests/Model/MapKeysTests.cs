using Loom.Core.Model;
using NUnit.Framework;

namespace Loom.Core.Tests.Model;

internal sealed class MapKeysTests
{
    /// <summary>A read lease would otherwise serve a fill key that an acknowledged write has deleted (rule G7).</summary>
    [Test]
    public void Each_write_of_a_record_conflicts_with_each_read_of_its_fill_key()
    {
        string[] ends =
        [
            "a",
            "a/",
            "a/m",
            "a/m/",
            "a/m/r/",
            "a/m/r/1",
            "a/m/r/2",
            "a/m/r0",
            "a/m/s/r/",
            "a/m/~",
            "a/m/~fill/",
            "a/m/~fill/00/1",
            "a/m/~fill/01",
            "a/m/~fill0",
            "a/m0",
            "a/n",
            "b",
            "\0",
        ];
        KeyRange[] ranges =
        [
            .. from start in ends from end in ends select new KeyRange(start, end),
            .. ends.Select(end => KeyRange.Single(end)),
        ];

        Assert.That(
            from written in ranges
            from read in ranges
            where written.Contains("a/m/r/1"u8) && read.Contains("a/m/~fill/00/1"u8)
            select written.Overlaps(read) || MapKeys.MayDerive(written, read),
            Is.Not.Empty.And.All.True
        );
    }

    [TestCase("a/m/r/2")]
    [TestCase("a/l/")]
    [TestCase("a/n/")]
    [TestCase("a/n/i/x/")]
    public void A_put_does_not_conflict_with_reads_of_other_records_or_maps(string prefix) =>
        Assert.That(MapKeys.MayDerive(KeyRange.Single("a/m/r/1"), KeyRange.Prefix(prefix)), Is.False);
}
