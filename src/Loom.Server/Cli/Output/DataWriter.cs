using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf;
using Loom.AspNetCore.Etcd.Protos;
using Spectre.Console;

namespace Loom.Server.Cli.Output;

/// <summary>
/// Writes what commands found. JSON has <c>"format":1</c>: fields are only added while that number stays. Keys and
/// values are text where they are UTF-8, else they come as <c>key_base64</c>, <c>value_base64</c>.
/// </summary>
internal sealed class DataWriter(TextWriter output, OutputMode mode, bool isTerminal)
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public OutputMode Mode { get; } = mode;

    public bool IsJson => Mode is OutputMode.Json or OutputMode.JsonLines;

    /// <summary>One JSON object on one line.</summary>
    public void Json(Action<Utf8JsonWriter> fill)
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter json = new(buffer, JsonOptions))
        {
            json.WriteStartObject();
            json.WriteNumber("format", 1);
            fill(json);
            json.WriteEndObject();
        }

        output.WriteLine(Encoding.UTF8.GetString(buffer.WrittenSpan));
    }

    public void Line(string text) => output.WriteLine(text);

    /// <summary>
    /// One of several facts about one thing, each on a line of its own: they differ too much in length for a table.
    /// </summary>
    public void Fact(string name, string text) =>
        output.WriteLine(Mode == OutputMode.Plain ? $"{name}\t{text}" : $"{name, -11} {text}");

    /// <summary>The exact bytes of a value, and a line end.</summary>
    public void Raw(ByteString value) => output.WriteLine(TryText(value) ?? Encoding.Latin1.GetString(value.Span));

    /// <summary>A wide table gets no frame: a frame that is fitted to the terminal would squeeze its columns.</summary>
    public void Table(IReadOnlyList<string> headers, IReadOnlyList<IReadOnlyList<string>> rows, bool isWide = false)
    {
        if (Mode == OutputMode.Plain)
        {
            foreach (IReadOnlyList<string> row in rows)
            {
                output.WriteLine(string.Join('\t', row));
            }
        }
        else if (isTerminal && !isWide)
        {
            // Only on a terminal: elsewhere Spectre wraps at 80 columns.
            IAnsiConsole console = AnsiConsole.Create(new AnsiConsoleSettings { Out = new AnsiConsoleOutput(output) });
            Table table = new Table().Border(TableBorder.Rounded);
            foreach (string header in headers)
            {
                table.AddColumn(new TableColumn(Markup.Escape(header)).NoWrap());
            }

            foreach (IReadOnlyList<string> row in rows)
            {
                table.AddRow([.. row.Select(Markup.Escape)]);
            }

            console.Write(table);
        }
        else
        {
            Aligned(headers, rows);
        }
    }

    /// <summary>A list in each mode: one object with an array, an object a line, or a table.</summary>
    /// <param name="name">Of the array.</param>
    /// <param name="records">The list.</param>
    /// <param name="fill">Writes the properties of a record.</param>
    /// <param name="headers">Of the table.</param>
    /// <param name="row">The cells of a record.</param>
    /// <param name="head">Writes the properties before the array.</param>
    /// <param name="isWide">As for <see cref="Table"/>.</param>
    public void Records<T>(
        string name,
        IReadOnlyList<T> records,
        Action<Utf8JsonWriter, T> fill,
        IReadOnlyList<string> headers,
        Func<T, IReadOnlyList<string>> row,
        Action<Utf8JsonWriter>? head = null,
        bool isWide = false
    )
    {
        if (Mode == OutputMode.Json)
        {
            Json(json =>
            {
                head?.Invoke(json);
                json.WriteStartArray(name);
                foreach (T record in records)
                {
                    json.WriteStartObject();
                    fill(json, record);
                    json.WriteEndObject();
                }

                json.WriteEndArray();
            });
        }
        else if (IsJson)
        {
            foreach (T record in records)
            {
                Json(json => fill(json, record));
            }
        }
        else if (records.Count > 0)
        {
            Table(headers, [.. records.Select(row)], isWide);
        }
    }

    /// <summary>A property that is a list of texts.</summary>
    public static void Texts(Utf8JsonWriter json, string name, IEnumerable<string> values)
    {
        json.WriteStartArray(name);
        foreach (string value in values)
        {
            json.WriteStringValue(value);
        }

        json.WriteEndArray();
    }

    public static void Pair(Utf8JsonWriter json, KeyValue pair, bool keysOnly = false)
    {
        Bytes(json, "key", pair.Key);
        if (!keysOnly)
        {
            Bytes(json, "value", pair.Value);
        }

        json.WriteNumber("create_revision", pair.CreateRevision);
        json.WriteNumber("mod_revision", pair.ModRevision);
        json.WriteNumber("version", pair.Version);
        json.WriteNumber("lease", pair.Lease);
    }

    /// <summary>
    /// Text for people and lines: control characters and bytes that are no UTF-8 as \xNN, so that a line stays a line.
    /// </summary>
    public static string Printable(ByteString bytes)
    {
        string? text = TryText(bytes);
        if (text is not null && !text.Any(char.IsControl))
        {
            return text;
        }

        StringBuilder builder = new();
        if (text is null)
        {
            foreach (byte b in bytes.Span)
            {
                builder.Append(
                    b is >= 0x20 and < 0x7F
                        ? ((char)b).ToString()
                        : string.Create(CultureInfo.InvariantCulture, $"\\x{b:x2}")
                );
            }
        }
        else
        {
            foreach (char c in text)
            {
                builder.Append(
                    char.IsControl(c) ? string.Create(CultureInfo.InvariantCulture, $"\\x{(int)c:x2}") : c.ToString()
                );
            }
        }

        return builder.ToString();
    }

    public static void Bytes(Utf8JsonWriter json, string name, ByteString bytes)
    {
        if (TryText(bytes) is { } text)
        {
            json.WriteString(name, text);
        }
        else
        {
            json.WriteBase64String(name + "_base64", bytes.Span);
        }
    }

    /// <summary>Null: the bytes are not UTF-8.</summary>
    public static string? TryText(ByteString bytes)
    {
        try
        {
            return StrictUtf8.GetString(bytes.Span);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    private void Aligned(IReadOnlyList<string> headers, IReadOnlyList<IReadOnlyList<string>> rows)
    {
        int[] widths = [.. headers.Select((h, i) => rows.Select(r => r[i].Length).Append(h.Length).Max())];
        foreach (IReadOnlyList<string> row in rows.Prepend(headers))
        {
            output.WriteLine(string.Join("  ", row.Select((cell, i) => cell.PadRight(widths[i]))).TrimEnd());
        }
    }
}
