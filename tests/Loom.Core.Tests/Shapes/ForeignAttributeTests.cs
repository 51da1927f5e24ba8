using Loom.Core.Records;
using MessagePack;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes;

/// <summary>Goal: no map gets a shape that lacks the numbers under which MessagePack stores its members.</summary>
internal sealed class ForeignAttributeTests
{
    [Test]
    public void A_class_with_attributes_of_an_earlier_MessagePack_is_refused()
    {
        Assert.That(
            () => MessagePackShapes.Of(typeof(List<Earlier>)),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("reference MessagePack 4")
        );
        Assert.That(() => MessagePackShapes.Of(typeof(List<Current>)), Throws.Nothing);
    }

    [EarlierObject]
    internal sealed record Earlier(int Count);

    [MessagePackObject]
    internal sealed record Current([property: Key(0)] int Count);
}
