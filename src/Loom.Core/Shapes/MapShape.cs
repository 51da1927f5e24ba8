using System.Security.Cryptography;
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

    /// <summary>
    /// A random text that each change of the stored shape draws anew. It is null while only one class has written the map. The map's
    /// version key repeats it, so that a write can have the condition that its writer has seen this shape.
    /// </summary>
    public string? Stamp { get; init; }

    /// <summary>The keys of the table that this map is, or null if it is an ordinary map.</summary>
    public TableShape? Table { get; init; }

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

    /// <summary>Compares this shape of a process with the stored one, and returns each reason why its classes would change or lose data.</summary>
    /// <param name="stored">The stored shape.</param>
    /// <param name="map">The name of the map, for the errors.</param>
    /// <param name="writes">Whether the process wants to write. If not, it may lack members that other classes need.</param>
    /// <param name="indexed">The stored names of the members that the process's indexes read.</param>
    public IEnumerable<LoomException> RefusalsBy(MapShape stored, string map, bool writes, string[] indexed)
    {
        int nextVersion = stored.Versions.Keys.Concat(Versions.Keys).Append(1).Max() + 1;
        return PairsWith(stored)
            .SelectMany(pair =>
                new ShapeRules(
                    pair.Stored,
                    pair.Own,
                    new(map, pair.Own.Format, nextVersion),
                    writes ? ClassUse.Write : ClassUse.Read
                )
                {
                    Indexed = indexed,
                }.Refusals()
            );
    }

    /// <summary>Returns what the stored shape has, and the classes of this process lack.</summary>
    public UnknownMembers UnknownIn(MapShape? stored) =>
        new(
            stored is null
                ? []
                : [.. PairsWith(stored).SelectMany(pair => new ShapeUnion(pair.Stored, pair.Own).Shared)]
        );

    /// <summary>Returns the shape that the map has once this process has written too, or null if that is the stored one.</summary>
    /// <param name="stored">The stored shape, or null if the map has none. It must have no <see cref="RefusalsBy"/> for this one.</param>
    public MapShape? MergeInto(MapShape? stored)
    {
        SortedDictionary<int, ValueShape> versions = new(stored?.Versions ?? []);
        int written = Math.Max(WrittenVersion, stored?.WrittenVersion ?? 0);

        // The first class that lacks a member is news too. It may have prepared a put while the map had no shape yet.
        bool hasNews = written != stored?.WrittenVersion || (stored.Stamp is null && !UnknownIn(stored).IsEmpty);
        ValueShape key = Merge(stored?.Key, Key);
        foreach ((int version, ValueShape own) in Versions)
        {
            versions[version] = Merge(versions.GetValueOrDefault(version), own);
        }

        string? stamp = stored is null ? null : RandomNumberGenerator.GetHexString(16, lowercase: true);
        return hasNews
            ? new(key, versions)
            {
                WrittenVersion = written,
                Stamp = stamp,
                Table = stored?.Table ?? Table,
            }
            : null;

        ValueShape Merge(ValueShape? old, ValueShape own)
        {
            ShapeUnion union = new(old, own);
            hasNews |= union.HasNews;
            return union.Result;
        }
    }

    /// <summary>Returns the key and each version that both shapes have.</summary>
    private IEnumerable<(ValueShape Stored, ValueShape Own)> PairsWith(MapShape stored) =>
        Versions
            .Where(one => stored.Versions.ContainsKey(one.Key))
            .Select(one => (stored.Versions[one.Key], one.Value))
            .Prepend((stored.Key, Key));
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault
)]
[JsonSerializable(typeof(MapShape))]
internal sealed partial class ShapeJson : JsonSerializerContext;
