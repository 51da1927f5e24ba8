using System.Text;
using System.Text.Json;

namespace Loom.Core.Model;

/// <summary>
/// The derived types that the caller's class has. A sum or a group deserializes no record, so without this an old server
/// would add up a new <c>Refund</c> as if it were its base class.
/// </summary>
/// <param name="Tag">The name of the member that tells the types apart, which the serializer writes first.</param>
/// <param name="Names">The values of that member that the caller knows.</param>
internal sealed record KnownTypes(string Tag, string[] Names)
{
    /// <summary>Returns whether a record names a type that the caller lacks. Objects inside the record are not looked at.</summary>
    public bool Lack(ReadOnlySpan<byte> json)
    {
        // Nearly all records show at their first letter that they have no tag.
        if (
            json is [(byte)'{', (byte)'"', < 0x80 and not (byte)'\\' and var letter, ..]
            && !Tag.StartsWith((char)letter)
        )
        {
            return false;
        }

        Utf8JsonReader reader = new(json);
        bool isTagged =
            reader.Read()
            && reader.TokenType == JsonTokenType.StartObject
            && reader.Read()
            && reader.TokenType == JsonTokenType.PropertyName
            && reader.ValueTextEquals(Tag)
            && reader.Read();
        if (!isTagged)
        {
            return false;
        }

        string? name =
            reader.TokenType == JsonTokenType.String ? reader.GetString() : Encoding.UTF8.GetString(reader.ValueSpan);
        return Array.IndexOf(Names, name) < 0;
    }
}
