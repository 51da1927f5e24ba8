using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Model;

/// <summary>
/// The definition of an index, which is all that decides which entries the index has. The store keeps it as JSON in
/// its catalog.
/// </summary>
/// <param name="Name">The name that the application has given it.</param>
/// <param name="Type">The forms of the parts of its values, such as <c>string, integer</c>.</param>
/// <param name="IsUnique">Whether the store refuses a write that gives a record a value that another record
/// has.</param>
/// <param name="Selector">How the values are computed from a record.</param>
internal sealed record IndexDefinition(
    string Name,
    string Type,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.Never)] bool IsUnique,
    IndexSelector Selector
)
{
    private const int HashDigits = 8;

    /// <summary>
    /// The id that names the index in requests, for example <c>email:u5f3a09c1</c>. It has the name, u for unique or n for
    /// not unique, and a hash of the whole definition. So a changed index is another index, and two versions of an
    /// application never write into each other's entries.
    /// </summary>
    [JsonIgnore]
    public string Id => IdOf(Write());

    /// <summary>Returns whether an index may have this name.</summary>
    public static bool IsName(string name) =>
        name is { Length: > 0 and <= 100 } and not ['.', ..] && !name.Contains('/', StringComparison.Ordinal);

    /// <summary>Returns the id, given the JSON from which this definition was parsed.</summary>
    public string IdOf(ReadOnlySpan<byte> json) => $"{Name}:{(IsUnique ? 'u' : 'n')}{HashOf(json)}";

    /// <summary>Splits the position of an entry into its indexed value and its record's id (<see cref="MapKeys"/>).</summary>
    public (ReadOnlyMemory<byte> Value, ReadOnlyMemory<byte> Id) Split(ReadOnlyMemory<byte> position)
    {
        ReadOnlyMemory<byte> entry = position[MapKeys.EntryPrefixLength(position.Span)..];

        // No part of a value has a zero byte. An id may have any number of them.
        int parts = entry.Span.StartsWith(MapKeys.UnknownValue.Span) ? 1 : Selector.Parts.Length;
        int idAt = 0;
        for (int part = 0; part < parts; part++)
        {
            idAt += entry.Span[idAt..].IndexOf((byte)0) + 1;
        }

        return (entry[..(idAt - 1)], entry[idAt..]);
    }

    /// <summary>Parses a stored definition. It returns null if the bytes are no definition.</summary>
    public static IndexDefinition? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            IndexDefinition? read = JsonSerializer.Deserialize(json, IndexDefinitionJson.Default.IndexDefinition);
            if (read is not { Selector.Parts.Length: > 0 } || !IsName(read.Name) || !read.Selector.IsComplete())
            {
                return null;
            }

            RequireListable(read);
            return read;
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, IndexDefinitionJson.Default.IndexDefinition);

    /// <summary>Returns the values that the store computes for a record in this index.</summary>
    /// <param name="id">The record's id.</param>
    /// <param name="stored">The record's stored value.</param>
    /// <param name="misfit">Why the store refuses that value, in which case the result is empty. Otherwise null.</param>
    public ReadOnlyMemory<byte>[] ValuesOf(ReadOnlySpan<byte> id, ReadOnlyMemory<byte> stored, out Exception? misfit)
    {
        try
        {
            misfit = null;
            return SelectorRun.On(id.ToArray(), stored).ValuesOf(Selector);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            misfit = exception;
            return [];
        }
    }

    /// <summary>
    /// Throws unless a read of the catalog can describe the definition, which nests it one level deeper. Otherwise one
    /// caller's definition would keep all others from listing the indexes.
    /// </summary>
    private static void RequireListable(IndexDefinition definition) =>
        JsonSerializer.Deserialize(new StoredIndex("", definition).Write(), IndexDefinitionJson.Default.StoredIndex);

    private static string HashOf(ReadOnlySpan<byte> json) =>
        Convert.ToHexStringLower(SHA256.HashData(json))[..HashDigits];

    /// <summary>Describes the index for an error message, as in <c>unique string from _.Email</c>.</summary>
    public override string ToString() => $"{(IsUnique ? "unique " : "")}{Type} from {Selector}";
}

[JsonSourceGenerationOptions(
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    UseStringEnumConverter = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault,
    MaxDepth = 256
)]
[JsonSerializable(typeof(IndexDefinition))]
[JsonSerializable(typeof(StoredIndex))]
internal sealed partial class IndexDefinitionJson : JsonSerializerContext;
