using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Loom.Core.Model;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>Converts the value of a column to JSON and back. This is a stored format, which indexes read too.</summary>
internal static class StoredJson
{
    /// <summary>Letters outside of ASCII stay as they are, so that a row is small and readable.</summary>
    public static JsonWriterOptions WriterOptions { get; } =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private static readonly JsonSerializerOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        NumberHandling = System.Text.Json.Serialization.JsonNumberHandling.AllowNamedFloatingPointLiterals,
    };

    /// <summary>Returns the function that reads JSON, which is not null, as a value of a type.</summary>
    public static Func<Scalar, object> ReaderOf(Type type)
    {
        Term read = new(TermKind.Read) { Form = KeyPart.FormOf(type, isIndexed: true) };
        return Type.GetTypeCode(type) switch
        {
            TypeCode.String => static json => Encoding.UTF8.GetString(StoredScalars.ReadText(json).Bytes),
            TypeCode.Boolean => json => Model.Values.Box(StoredScalars.Read(read, json).IsTrue),
            TypeCode.Int32 => json => Model.Values.Box(checked((int)StoredScalars.Read(read, json).Integer)),
            TypeCode.Int64 => json => checked((long)StoredScalars.Read(read, json).Integer),
            TypeCode.Decimal => json => StoredScalars.Read(read, json).Decimal,
            TypeCode.Double => json => StoredScalars.Read(read, json).Double,
            TypeCode.DateTime => static json => StoredScalars.ReadTime(json.Bytes).Clock,
            _ when type == typeof(Guid) => json => StoredScalars.Read(read, json).Guid,
            _ => json => JsonSerializer.Deserialize(json.Bytes, type, Options)!,
        };
    }

    public static void Write(Utf8JsonWriter writer, object? value) => JsonSerializer.Serialize(writer, value, Options);

    public static byte[] Write(object? value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    /// <summary>Converts a value to the scalar that an index computes from its JSON.</summary>
    public static Scalar ScalarOf(object? value) =>
        value switch
        {
            null => Scalar.Null,
            string text => Scalar.Of(text),
            char letter => Scalar.Of(letter.ToString()),
            bool flag => Scalar.Of(flag),
            ulong number => Scalar.Of((Int128)number),
            decimal number => Scalar.Of(number),
            double number => Scalar.Of(number),
            float number => Scalar.Of(number),
            Guid guid => Scalar.Of(guid),
            DateTime time => Scalar.Of(time),
            DateTimeOffset time => Scalar.Of(time),
            DateOnly day => Scalar.Of(day),
            TimeOnly time => Scalar.Of(time),
            TimeSpan duration => Scalar.Of(duration),
            byte[] bytes => Scalar.Of(Convert.ToBase64String(bytes)),
            _ => Scalar.Of(Convert.ToInt64(value, CultureInfo.InvariantCulture)),
        };
}
