using System.Collections;
using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Bench.Wide.Records;

namespace Loom.Bench.Wide;

/// <summary>What a call has returned, in a form that two processes can compare.</summary>
/// <param name="Rows">The number of rows.</param>
/// <param name="Hash">A hash of all rows.</param>
internal readonly record struct Answer(int Rows, ulong Hash)
{
    private static readonly JsonSerializerOptions Format = new() { Converters = { new PlainDecimals() } };

    /// <summary>Reads the result of a call to its end.</summary>
    /// <param name="result">One row, or a sequence of rows, which may be asynchronous.</param>
    /// <param name="isOrdered">Whether the order of the rows counts.</param>
    /// <param name="isThorough">
    /// Whether all members of a row count. That costs more than some calls, so a timed call hashes only what tells its
    /// rows apart.
    /// </param>
    public static async ValueTask<Answer> OfAsync(object? result, bool isOrdered, bool isThorough)
    {
        Answer answer = default;
        if (result is IAsyncEnumerable<object> stream)
        {
            await foreach (object row in stream)
            {
                answer = answer.With(row, isOrdered, isThorough);
            }
        }
        else if (result is not null)
        {
            foreach (object row in result is IEnumerable rows and not (string or byte[]) ? rows : new[] { result })
            {
                answer = answer.With(row, isOrdered, isThorough);
            }
        }

        return answer;
    }

    private static ulong ThoroughHash(object row) =>
        XxHash3.HashToUInt64(JsonSerializer.SerializeToUtf8Bytes(row, Format));

    /// <summary>Rows of other types, such as anonymous ones, are only counted.</summary>
    private static ulong QuickHash(object row) =>
        row switch
        {
            Item item => Scatter.Of(item.Id.GetHashCode() + item.Amount),
            string text => XxHash3.HashToUInt64(MemoryMarshal.AsBytes(text.AsSpan())),
            byte[] bytes => XxHash3.HashToUInt64(bytes),
            Guid or int or long or bool or StatusSum => Scatter.Of(row.GetHashCode()),
            _ => 0,
        };

    private Answer With(object row, bool isOrdered, bool isThorough) =>
        new(Rows + 1, (isOrdered ? Hash * 31 : Hash) + (isThorough ? ThoroughHash(row) : QuickHash(row)));

    /// <summary>Drops trailing zeros, of which a product has more on PostgreSQL.</summary>
    private sealed class PlainDecimals : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetDecimal();

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteRawValue(value.ToString("G29", CultureInfo.InvariantCulture));
    }
}
