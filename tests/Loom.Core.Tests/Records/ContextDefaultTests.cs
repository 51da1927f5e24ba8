using System.Text.Json.Serialization;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>A JsonSerializerContext reads a default back, or its type is refused before the first read.</summary>
internal sealed partial class ContextDefaultTests
{
    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_init_property_with_a_default_is_refused_at_any_depth()
    {
        await using LoomStore store = ImmediateNode.OpenStore(
            out _,
            new() { JsonOptions = DefaultsJson.Default.Options }
        );
        await store.PutAsync("k", """{"Name":"a"}""");

        RequireRefusal(() => store.Get<Cluster>("k"), "Cluster.Replicas");
        RequireRefusal(() => store.Map<int, Dictionary<string, Cluster[]>>("m"), "Cluster.Replicas");
        RequireRefusal(() => LoomSerializer.Json(DefaultsJson.Default.Base), "Tagged.Tags");
        RequireRefusal(() => LoomSerializer.Json(DefaultsJson.Default.Holder), "Limit.Most");
        RequireRefusal(() => LoomSerializer.Json(DefaultsJson.Default.Titled), "Titled.Title");
        RequireRefusal(() => LoomSerializer.Json(DefaultsJson.Default.Declared), "Declared.Disks");
    }

    [Test]
    public void All_other_defaults_are_read_back() =>
        Assert.That(
            LoomSerializer.Json(DefaultsJson.Default.Sound).Deserialize("""{"Name":"a","Zone":"b"}"""u8.ToArray()),
            Is.EqualTo(new Sound("a") { Zone = "b" })
        );

    private static void RequireRefusal(Func<object?> call, string member) =>
        Assert.That(
            call,
            Throws.TypeOf<NotSupportedException>().With.Message.Contains(member).And.Message.Contains("with set")
        );

    internal sealed record Cluster(string Name)
    {
        public int Replicas { get; init; } = 3;
    }

    [JsonDerivedType(typeof(Tagged), "tagged")]
    internal abstract class Base;

    internal sealed class Tagged : Base
    {
        public List<string> Tags { get; init; } = [];
    }

    internal sealed record Holder(Limit? Limit);

    internal readonly record struct Limit()
    {
        public int? Most { get; init; } = 0;
    }

    internal sealed record Titled(string Name)
    {
        public string Title { get; init; } = Name;
    }

    internal sealed class Declared
    {
        [System.ComponentModel.DefaultValue(2)]
        public int Disks { get; init; }
    }

    internal readonly record struct Point
    {
        public int X { get; init; }
    }

    internal sealed record Sound(string Name, int Replicas = 3)
    {
        public int Disks { get; set; } = 2;

        public required string Zone { get; init; } = "east";

        public string? Note { get; init; }

        public Point At { get; init; }

        public DateTimeOffset Since { get; init; }

        public Sound? Next { get; init; }
    }

    [JsonSerializable(typeof(Dictionary<string, Cluster[]>))]
    [JsonSerializable(typeof(Base))]
    [JsonSerializable(typeof(Holder))]
    [JsonSerializable(typeof(Titled))]
    [JsonSerializable(typeof(Declared))]
    [JsonSerializable(typeof(Sound))]
    internal sealed partial class DefaultsJson : JsonSerializerContext;
}
