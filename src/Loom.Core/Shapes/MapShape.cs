using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Shapes;

/// <summary>
/// What a map stores: the form of its key, and the members of its records. A process derives one from its classes. The one in the
/// store's catalog is the union of the shapes of all classes that have ever written the map (rule X8).
/// </summary>
/// <param name="Key">The key, which is the same in all versions.</param>
/// <param name="Versions">The records, by the version of the map. A serializer that Loom does not know has no entry.</param>
internal sealed record MapShape(ValueShape Key, SortedDictionary<int, ValueShape> Versions)
{
    /// <summary>The highest version that new records get. With <c>KeepWritingVersion</c> that is not yet the newest.</summary>
    public int WrittenVersion { get; init; }

    /// <summary>Parses a stored shape. It returns null if the bytes are none.</summary>
    public static MapShape? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            MapShape? read = JsonSerializer.Deserialize(json, ShapeJson.Default.MapShape);
            return read?.Versions.Values.Append(read.Key).All(one => one?.IsWellFormed() == true) == true ? read : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, ShapeJson.Default.MapShape);

    /// <summary>Compares this shape of a process with the stored one, and returns their union, or null if that is nothing new.</summary>
    /// <param name="stored">The stored shape, or null if the map has none.</param>
    /// <param name="map">The name of the map, for the error.</param>
    /// <param name="writes">Whether the process wants to write. If not, it may lack members that other classes need.</param>
    /// <exception cref="LoomException">ShapeMismatch: the classes of the process would change or lose data.</exception>
    public MapShape? MergeInto(MapShape? stored, string map, bool writes)
    {
        SortedDictionary<int, ValueShape> versions = new(stored?.Versions ?? []);
        int nextVersion = versions.Keys.Concat(Versions.Keys).Append(1).Max() + 1;
        int written = Math.Max(WrittenVersion, stored?.WrittenVersion ?? 0);
        bool hasNews = written != stored?.WrittenVersion;
        ValueShape key = Merge(stored?.Key, Key);
        foreach ((int version, ValueShape own) in Versions)
        {
            versions[version] = Merge(versions.GetValueOrDefault(version), own);
        }

        return hasNews ? new(key, versions) { WrittenVersion = written } : null;

        ValueShape Merge(ValueShape? old, ValueShape own)
        {
            ShapeUnion union = new(old, own);
            if (old is not null)
            {
                new ShapeRules(old, own, new(map, own.Format, nextVersion), writes).Check(union.Shared);
            }

            hasNews |= union.HasNews;
            return union.Result;
        }
    }
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault
)]
[JsonSerializable(typeof(MapShape))]
internal sealed partial class ShapeJson : JsonSerializerContext;
