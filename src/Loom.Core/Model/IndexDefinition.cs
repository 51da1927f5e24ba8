using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Store.Model;

/// <summary>All that decides which entries an index has. Its JSON is the value of the index's key in <see cref="MapKeys"/>.</summary>
/// <param name="Name">The name that the application has given it.</param>
/// <param name="Type">The forms of the parts of its values, such as <c>string, integer</c>.</param>
/// <param name="IsUnique">No write may give a record a value that another one has.</param>
/// <param name="Selector">The source text of its selector, such as <c>_.Email</c>. Empty if the compiler gave none.</param>
internal sealed record IndexDefinition(string Name, string Type, bool IsUnique, string Selector)
{
    private const int HashDigits = 8;

    /// <summary>
    /// Names the index in keys, for example <c>email:u5f3a09c1</c>: its name, u for unique or n, and a hash of the rest. So a
    /// changed index is another index, and two versions of an application never write into each other's entries.
    /// </summary>
    [JsonIgnore]
    public string Id =>
        $"{Name}:{(IsUnique ? 'u' : 'n')}"
        + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{Type}\n{Selector}")))[..HashDigits];

    /// <summary>The name in an id. It takes any text, because apply reads ids from keys that any caller may have put.</summary>
    public static string NameOf(string id) => id[..Math.Max(0, id.Length - HashDigits - 2)];

    public static bool IsUniqueId(string id) => id.Length > HashDigits && id[^(HashDigits + 1)] == 'u';

    /// <summary>Returns null if the bytes are no definition.</summary>
    public static IndexDefinition? Read(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, IndexDefinitionJson.Default.IndexDefinition);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    public byte[] Write() => JsonSerializer.SerializeToUtf8Bytes(this, IndexDefinitionJson.Default.IndexDefinition);

    /// <summary>For a message: <c>unique string from _.Email</c>.</summary>
    public override string ToString() =>
        $"{(IsUnique ? "unique " : "")}{Type}{(Selector == "" ? "" : " from " + Selector)}";
}

[JsonSourceGenerationOptions(RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(IndexDefinition))]
internal sealed partial class IndexDefinitionJson : JsonSerializerContext;
