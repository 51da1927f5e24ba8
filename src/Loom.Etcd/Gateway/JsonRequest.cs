using System.Collections;
using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Loom.AspNetCore.Calls;

namespace Loom.Etcd.Gateway;

/// <summary>
/// Parses JSON into a protobuf message as grpc-gateway v1 does. Names may be those of the proto files or in camel case,
/// integers may be numbers or strings, and enums go by name or number. A null counts as absent, and unknown names are
/// skipped. A request that does not fit is refused with the same code as in etcd's gateway, but with another text.
/// </summary>
internal static class JsonRequest
{
    private static readonly JsonDocumentOptions Options = new() { MaxDepth = JsonScanner.MaxDepth };

    /// <summary>Parses one JSON value as a message of this type.</summary>
    /// <exception cref="JsonBodyException">The value is malformed, or does not fit the type.</exception>
    public static IMessage Read(ReadOnlyMemory<byte> json, MessageDescriptor type)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(json, Options);
            return ReadMessage(document.RootElement, type);
        }
        catch (JsonException exception)
        {
            throw JsonBodyException.Malformed(exception.Message);
        }
        catch (InvalidOperationException)
        {
            // Text that is not valid Unicode is refused. Go inserts replacement characters instead, and so uses another
            // key than the client meant.
            throw JsonBodyException.Malformed("invalid UTF-8 in a JSON string");
        }
    }

    public static IMessage Empty(MessageDescriptor type) => type.Parser.ParseFrom(ByteString.Empty);

    private static IMessage ReadMessage(JsonElement json, MessageDescriptor type)
    {
        IMessage message = Empty(type);
        if (json.ValueKind == JsonValueKind.Null)
        {
            return message;
        }

        if (json.ValueKind != JsonValueKind.Object)
        {
            throw Mismatch(type, "an object");
        }

        foreach (JsonProperty property in json.EnumerateObject())
        {
            FieldDescriptor? field = Find(type, property.Name);
            if (field is not null && property.Value.ValueKind != JsonValueKind.Null)
            {
                Set(message, field, property.Value);
            }
        }

        return message;
    }

    private static FieldDescriptor? Find(MessageDescriptor type, string name) =>
        type.FindFieldByName(name) ?? type.Fields.InDeclarationOrder().FirstOrDefault(field => field.JsonName == name);

    private static void Set(IMessage message, FieldDescriptor field, JsonElement json)
    {
        if (!field.IsRepeated)
        {
            field.Accessor.SetValue(message, ReadValue(json, field));
            return;
        }

        if (json.ValueKind != JsonValueKind.Array)
        {
            throw Mismatch(field, "an array");
        }

        IList list = (IList)field.Accessor.GetValue(message);
        foreach (JsonElement element in json.EnumerateArray())
        {
            list.Add(ReadValue(element, field));
        }
    }

    private static object ReadValue(JsonElement json, FieldDescriptor field) =>
        (field.FieldType, json.ValueKind) switch
        {
            (FieldType.Message, _) => ReadMessage(json, field.MessageType),
            (FieldType.Enum, JsonValueKind.String) => field.EnumType.FindValueByName(json.GetString()!)?.Number
                ?? throw Mismatch(field, $"a value of {field.EnumType.Name}"),
            (FieldType.Enum, _) => ReadInteger<int>(json, field, NumberStyles.AllowLeadingSign),
            (FieldType.Int64, _) => ReadInteger<long>(json, field, NumberStyles.AllowLeadingSign),
            (FieldType.UInt64, _) => ReadInteger<ulong>(json, field, NumberStyles.None),
            (FieldType.Bytes, JsonValueKind.String) => ReadBytes(json) ?? throw Mismatch(field, "base64 with padding"),
            (FieldType.String, JsonValueKind.String) => json.GetString()!,
            (FieldType.Bool, JsonValueKind.True or JsonValueKind.False) => json.GetBoolean(),
            _ => throw Mismatch(field, $"of the type {field.FieldType}"),
        };

    private static T ReadInteger<T>(JsonElement json, FieldDescriptor field, NumberStyles style)
        where T : struct, IBinaryInteger<T>
    {
        string? digits = json.ValueKind == JsonValueKind.String ? json.GetString() : json.GetRawText();
        return T.TryParse(digits, style, CultureInfo.InvariantCulture, out T number)
            ? number
            : throw Mismatch(field, $"a whole number that fits {typeof(T).Name}");
    }

    /// <summary>Decodes a base64 string as Go does, or returns null if it is not valid base64.</summary>
    private static ByteString? ReadBytes(JsonElement json)
    {
        // If the string has no escape and no space, .NET's decoder accepts nothing that Go's refuses.
        ReadOnlySpan<byte> raw = JsonMarshal.GetRawUtf8Value(json);
        if (raw.IndexOfAny((byte)' ', (byte)'\\') < 0 && json.TryGetBytesFromBase64(out byte[]? bytes))
        {
            return UnsafeByteOperations.UnsafeWrap(bytes);
        }

        // Both decoders skip newlines. .NET's also skips spaces and tabs, so without the check it would accept keys
        // that etcd refuses.
        string text = WithoutSpareBits(json.GetString()!);
        bytes = new byte[text.Length / 4 * 3];
        return !text.AsSpan().ContainsAny(' ', '\t') && Convert.TryFromBase64String(text, bytes, out int length)
            ? UnsafeByteOperations.UnsafeWrap(bytes.AsMemory(0, length))
            : null;
    }

    /// <summary>
    /// Clears the bits of the last base64 digit that belong to no byte. Go's decoder ignores them, and .NET's refuses them.
    /// </summary>
    private static string WithoutSpareBits(string text)
    {
        const string Digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        int last = text.AsSpan().LastIndexOfAnyExcept('=', '\r', '\n');
        int padding = text.AsSpan(last + 1).Count('=');
        int digit = last < 0 ? -1 : Digits.IndexOf(text[last], StringComparison.Ordinal);
        if (digit < 0 || padding is not (1 or 2))
        {
            return text;
        }

        int spareBits = 2 * padding;
        return text[..last] + Digits[digit >> spareBits << spareBits] + text[(last + 1)..];
    }

    private static JsonBodyException Mismatch(IDescriptor what, string expected) =>
        JsonBodyException.Malformed($"{what.Name} must be {expected}");
}
