using System.ComponentModel;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>A JsonSerializerContext reads a default back, or its type is refused before the first read.</summary>
internal sealed partial class ContextDefaultTests
{
    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_init_property_that_a_record_lacks_gets_its_default_at_any_depth()
    {
        await using LoomStore store = ImmediateNode.OpenStore(
            out _,
            new() { JsonOptions = DefaultsJson.Default.Options }
        );
        await store.PutAsync("k", """{"Name":"a"}""");

        Assert.That(store.Get<Cluster>("k")!.Replicas, Is.EqualTo(3));
        Assert.That(
            Read(DefaultsJson.Default.DictionaryStringClusterArray, """{"k":[{"Name":"a"}]}""")["k"][0].Replicas,
            Is.EqualTo(3)
        );
        Assert.That(((Tagged)Read(DefaultsJson.Default.Base, """{"$type":"tagged"}""")).Tags, Is.Empty);
        Assert.That(Read(DefaultsJson.Default.Holder, """{"Limit":{}}""").Limit?.Most, Is.Zero);
        Assert.That(Read(DefaultsJson.Default.Titled, """{"Name":"a"}""").Title, Is.EqualTo("a"));
        Assert.That(Read(DefaultsJson.Default.Declared, "{}").Disks, Is.EqualTo(2));
        Assert.That(Read(DefaultsJson.Default.DeclaredStruct, "{}").Disks, Is.EqualTo(2));
    }

    [Test]
    public void A_context_that_was_compiled_for_an_earlier_NET_is_refused_for_such_a_property()
    {
        JsonSerializerOptions options = new() { TypeInfoResolver = new EarlierContext() };
        Assert.That(
            () => LoomSerializer.Json(options.GetTypeInfo<Cluster>()),
            Throws
                .TypeOf<NotSupportedException>()
                .With.Message.Contains("Cluster.Replicas")
                .And.Message.Contains("Compile the context for .NET 11")
        );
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

        byte[] empty = [.. "{}"u8];
        Assert.That(LoomSerializer.Json(DefaultsJson.Default.MendedParameter).Deserialize(empty).Disks, Is.EqualTo(2));
        Assert.That(LoomSerializer.Json(DefaultsJson.Default.MendedStruct).Deserialize(empty).Disks, Is.EqualTo(2));
    }

    private static T Read<T>(JsonTypeInfo<T> type, string json) =>
        LoomSerializer.Json(type).Deserialize(Encoding.UTF8.GetBytes(json));

    /// <summary>Describes <see cref="Cluster"/> as the generator of .NET 10 does: an object initializer sets Replicas.</summary>
    private sealed class EarlierContext : IJsonTypeInfoResolver
    {
        public JsonTypeInfo? GetTypeInfo(Type type, JsonSerializerOptions options) =>
            type == typeof(Cluster)
                ? JsonMetadataServices.CreateObjectInfo(options, ClusterValues(options))
                : ((IJsonTypeInfoResolver)DefaultsJson.Default).GetTypeInfo(type, options);

        private static JsonObjectInfoValues<Cluster> ClusterValues(JsonSerializerOptions options) =>
            new()
            {
                ObjectWithParameterizedConstructorCreator = args => new((string)args[0]) { Replicas = (int)args[1] },
                ConstructorAttributeProviderFactory = () => typeof(Cluster).GetConstructor([typeof(string)])!,
                ConstructorParameterMetadataInitializer = () =>
                    [
                        new()
                        {
                            Name = "Name",
                            ParameterType = typeof(string),
                            Position = 0,
                        },
                        new()
                        {
                            Name = "Replicas",
                            ParameterType = typeof(int),
                            Position = 1,
                            IsMemberInitializer = true,
                        },
                    ],
                PropertyMetadataInitializer = _ =>
                    [
                        Property(options, "Name", cluster => cluster.Name),
                        Property(options, "Replicas", cluster => cluster.Replicas),
                    ],
            };

        private static JsonPropertyInfo Property<T>(JsonSerializerOptions options, string name, Func<Cluster, T> get) =>
            JsonMetadataServices.CreatePropertyInfo<T>(
                options,
                new()
                {
                    IsProperty = true,
                    IsPublic = true,
                    DeclaringType = typeof(Cluster),
                    PropertyName = name,
                    Getter = owner => get((Cluster)owner),
                }
            );
    }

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
