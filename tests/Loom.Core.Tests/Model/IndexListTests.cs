using Loom.Store.Model;
using NUnit.Framework;

namespace Loom.Core.Tests.Model;

/// <summary>Any client can send a list, so the store must refuse each malformed one.</summary>
internal sealed class IndexListTests
{
    [Test]
    public void A_list_is_read_back_and_can_end_only_after_an_index()
    {
        IndexValues first = new("tags", ["a"u8.ToArray(), Array.Empty<byte>(), "bc"u8.ToArray()]);
        byte[] bytes = IndexList.Write([], [first, new("é", [])]);

        IndexList list = IndexList.Read(bytes)!.Value;
        Assert.That(list.Count, Is.EqualTo(2));
        Assert.That(
            list.Find("tags")!.Values.Select(value => value.ToArray()),
            Is.EqualTo(first.Values.Select(value => value.ToArray()))
        );
        Assert.That(list.Find("é")!.Values, Is.Empty);
        Assert.That(list.Find("tag"), Is.Null);
        Assert.That(
            Enumerable.Range(0, bytes.Length).Where(length => IndexList.Read(bytes.AsMemory(0, length)) is not null),
            Is.EqualTo(new[] { 0, IndexList.BytesOf([first]) })
        );
    }

    [TestCase(new byte[] { 0, 1, 0xFF, 0, 0 }, Description = "The id is no UTF-8.")]
    [TestCase(new byte[] { 0, 1, 97, 0, 3, 0, 2, 97 }, Description = "A value is longer than the values of its index.")]
    public void A_malformed_list_is_refused(byte[] bytes) => Assert.That(IndexList.Read(bytes), Is.Null);

    [Test]
    public void A_list_may_not_name_an_index_twice([Values(1, 3, 40)] int count)
    {
        IndexValues[] different = [.. Enumerable.Range(0, count).Select(number => new IndexValues($"i{number}", []))];

        Assert.That(IndexList.Read(IndexList.Write([], different))?.Count, Is.EqualTo(count));
        Assert.That(IndexList.Read(IndexList.Write([], [.. different, different[count / 2]])), Is.Null);
    }
}
