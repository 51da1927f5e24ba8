using System.ComponentModel;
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

    [Test]
    public void A_declared_default_that_a_context_cannot_set_belongs_to_a_parameter()
    {
        Assert.That(
            () => LoomSerializer.Json(DefaultsJson.Default.DeclaredParameter),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("Give its constructor parameter that default")
        );
        Assert.That(
            () => LoomSerializer.Json(DefaultsJson.Default.DeclaredStruct),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contains("Put [method: JsonConstructor] on DeclaredStruct")
        );

        byte[] empty = [.. "{}"u8];
        Assert.That(LoomSerializer.Json(DefaultsJson.Default.MendedParameter).Deserialize(empty).Disks, Is.EqualTo(2));
        Assert.That(LoomSerializer.Json(DefaultsJson.Default.MendedStruct).Deserialize(empty).Disks, Is.EqualTo(2));
    }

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
        [DefaultValue(2)]
        public int Disks { get; init; }
    }

    internal sealed record DeclaredParameter([property: DefaultValue(2)] int Disks);

    internal sealed record MendedParameter([property: DefaultValue(2)] int Disks = 2);

    internal readonly record struct DeclaredStruct([property: DefaultValue(2)] int Disks);

    [method: JsonConstructor]
    internal readonly record struct MendedStruct([property: DefaultValue(2)] int Disks = 2);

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
    [JsonSerializable(typeof(DeclaredParameter))]
    [JsonSerializable(typeof(MendedParameter))]
    [JsonSerializable(typeof(DeclaredStruct))]
    [JsonSerializable(typeof(MendedStruct))]
    [JsonSerializable(typeof(Sound))]
    internal sealed partial class DefaultsJson : JsonSerializerContext;
}
