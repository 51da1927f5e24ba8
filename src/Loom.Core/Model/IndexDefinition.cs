using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Store.Model;

/// <summary>
/// The definition of an index, which is all that decides which entries the index has. The store keeps it as JSON under
/// the index's key (<see cref="MapKeys"/>).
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
    /// The id that names the index in keys, for example <c>email:u5f3a09c1</c>. It has the name, u for unique or n for
    /// not unique, and a hash of the whole definition. So a changed index is another index, and two versions of an
    /// application never write into each other's entries.
    /// </summary>
    [JsonIgnore]
    public string Id => $"{Name}:{(IsUnique ? 'u' : 'n')}{HashOf(Write())}";

    /// <summary>Returns whether these bytes are the definition that an id stands for.</summary>
    public static bool Matches(string id, ReadOnlySpan<byte> json) =>
        id.EndsWith(HashOf(json), StringComparison.Ordinal);

    /// <summary>
    /// Returns the name of the index with this id. It accepts any text, because apply reads ids from keys that any
    /// caller may have put.
    /// </summary>
    public static string NameOf(string id) => id[..Math.Max(0, id.Length - HashDigits - 2)];

    /// <summary>Returns whether a text has the form of an id. A key with any other name is no part of an index.</summary>
    public static bool IsId(string id) =>
        id.Length > HashDigits + 2
        && id[^(HashDigits + 2)..] is [':', 'u' or 'n', .. var hash]
        && hash.All(char.IsAsciiHexDigitLower);

    public static bool IsUniqueId(string id) => id.Length > HashDigits && id[^(HashDigits + 1)] == 'u';

    /// <summary>Parses a stored definition. It returns null if the bytes are no definition.</summary>
    public static IndexDefinition? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            IndexDefinition? read = JsonSerializer.Deserialize(json, IndexDefinitionJson.Default.IndexDefinition);
            return read?.Selector.IsComplete() == true ? read : null;
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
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
            using JsonDocument json = SelectorRun.Parse(stored);
            return new SelectorRun(Encoding.UTF8.GetString(id), json.RootElement).ValuesOf(Selector);
        }
        catch (Exception exception) when (exception is not OutOfMemoryException)
        {
            misfit = exception;
            return [];
        }
    }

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
internal sealed partial class IndexDefinitionJson : JsonSerializerContext;
