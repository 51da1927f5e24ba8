using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Shapes;

namespace Loom.Core.Subscriptions;

/// <summary>
/// The type as which a process feeds records to a subscription's target. The store keeps that of the last batch, and
/// each row of the target has at least its members.
/// </summary>
/// <param name="Version">The version of the map.</param>
/// <param name="Removed">The names that its classes declare as removed.</param>
/// <param name="Computed">The names of their computed properties. Records do not store those, but a target may.</param>
/// <param name="Shape">Its members, or null if Loom does not know the serializer.</param>
internal sealed record FedType(int Version, string[] Removed, string[] Computed, ValueShape? Shape = null)
{
    public static FedType Of(int version, MapShape own)
    {
        ValueShape? shape = own.Versions.GetValueOrDefault(version);
        IEnumerable<Type> classes = (shape?.Types ?? []).Select(one => one.Source).OfType<Type>();
        return new(
            version,
            [.. classes.SelectMany(LoomRemovedAttribute.NamesOf)],
            [.. shape?.Types.SelectMany(ComputedOf) ?? []],
            shape
        );
    }

    /// <summary>Parses a stored type. It returns null if the bytes are none.</summary>
    public static FedType? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            FedType? read = JsonSerializer.Deserialize(json, FedTypeJson.Default.FedType);
            return read?.Shape?.IsWellFormed() == false ? null : read;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, FedTypeJson.Default.FedType);

    /// <summary>Returns whether rows that were fed as another type have another meaning, or lack a member of this one.</summary>
    public bool NeedsCopyAfter(FedType fed) =>
        Version != fed.Version
        || Computed.Except(fed.Computed).Any()
        || SharedWith(fed).Exists(place => AddedAt(place).Any());

    /// <summary>Returns whether this type comes from an earlier release of the application than another.</summary>
    public bool IsOlderThan(FedType fed) =>
        Version == fed.Version
            ? SharedWith(fed)
                .Exists(place => LostAt(place).Any() || AddedAt(place).Any(one => fed.Removed.Contains(one.Name)))
            : Version < fed.Version;

    [UnconditionalSuppressMessage(
        "Trimming",
        "IL2075",
        Justification = "No handler reads a property that was trimmed."
    )]
    private static IEnumerable<string> ComputedOf(TypeShape type) =>
        from property in type.Source?.GetProperties(BindingFlags.Instance | BindingFlags.Public) ?? []
        where !property.CanWrite && type.Members?.Any(member => member.Source?.Name == property.Name) != true
        select property.Name;

    // A derived type counts as a member, because a class without it may have read such a record as its base.
    private static IEnumerable<MemberShape> AddedAt(SharedPlace place) =>
        place.AddedMembers.Concat(place.AddedCases.Where(IsDerivedType));

    private static IEnumerable<MemberShape> LostAt(SharedPlace place) =>
        place.LostMembers.Concat(place.LostCases.Where(IsDerivedType));

    private static bool IsDerivedType(MemberShape one) => one.Type is not null;

    private List<SharedPlace> SharedWith(FedType fed) => Shape is null ? [] : new ShapeUnion(fed.Shape, Shape).Shared;
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault
)]
[JsonSerializable(typeof(FedType))]
internal sealed partial class FedTypeJson : JsonSerializerContext;
