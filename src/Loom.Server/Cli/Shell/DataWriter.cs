using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Spectre.Console;

namespace Loom.Server.Cli.Shell;

/// <summary>
/// Writes what commands found. JSON has <c>"format":1</c>: fields are only added while that number stays. Keys and
/// values are text where they are UTF-8, else they come as <c>key_base64</c>, <c>value_base64</c>.
/// </summary>
internal sealed class DataWriter(TextWriter output, OutputMode mode, bool isTerminal)
{
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public OutputMode Mode { get; } = mode;

    public bool IsJson => Mode is OutputMode.Json or OutputMode.JsonLines;

    /// <summary>One JSON object on one line, with the properties of all these records.</summary>
    public void Json(params ReadOnlySpan<IJsonOutput> parts)
    {
        StringBuilder line = new("{\"format\":1");
        foreach (IJsonOutput part in parts)
        {
            ArrayBufferWriter<byte> buffer = new();
            using Utf8JsonWriter json = new(buffer, JsonOptions);
            JsonSerializer.Serialize(json, part, part.GetType(), OutputJson.Default);

            // Without the record's own braces.
            line.Append(',').Append(Encoding.UTF8.GetString(buffer.WrittenSpan[1..^1]));
        }

        output.WriteLine(line.Append('}').ToString());
    }

    /// <summary>A list as JSON: an object for each item, or one object that holds them all.</summary>
    public void JsonList<T>(IEnumerable<T> items, Func<IEnumerable<T>, IJsonOutput> whole)
        where T : IJsonOutput
    {
        if (Mode == OutputMode.Json)
        {
            Json(whole(items));
            return;
        }

        foreach (T item in items)
        {
            Json(item);
        }
    }

    public void Line(string text) => output.WriteLine(text);

    public void LineOrJson(string line, IJsonOutput json)
    {
        if (IsJson)
        {
            Json(json);
        }
        else
        {
            Line(line);
        }
    }

    /// <summary>
    /// One of several facts about one thing, each on a line of its own: they differ too much in length for a table.
    /// </summary>
    public void Fact(string name, string text) =>
        output.WriteLine(Mode == OutputMode.Plain ? $"{name}\t{text}" : $"{name, -11} {text}");

    /// <summary>The exact bytes of a value, and a line end.</summary>
    public void Raw(ReadOnlyMemory<byte> value) =>
        output.WriteLine(TryText(value) ?? Encoding.Latin1.GetString(value.Span));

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

    /// <summary>A list in each mode: as <see cref="JsonList"/>, or as a table unless it is empty.</summary>
    public void Records<T, TJson>(
        IReadOnlyList<T> records,
        Func<T, TJson> item,
        Func<IEnumerable<TJson>, IJsonOutput> whole,
        IReadOnlyList<string> headers,
        Func<T, IReadOnlyList<string>> row,
        bool isWide = false
    )
        where TJson : IJsonOutput
    {
        if (IsJson)
        {
            JsonList(records.Select(item), whole);
        }
        else if (records.Count > 0)
        {
            Table(headers, [.. records.Select(row)], isWide);
        }
    }

    /// <summary>
    /// Text for people and lines: control characters and bytes that are no UTF-8 as \xNN, so that a line stays a line.
    /// </summary>
    public static string Printable(ReadOnlyMemory<byte> bytes)
    {
        string? text = TryText(bytes);
        if (text is not null && !text.Any(char.IsControl))
        {
            return text;
        }

        return text is null
            ? string.Concat(bytes.ToArray().Select(b => b is >= 0x20 and < 0x7F ? ((char)b).ToString() : $"\\x{b:x2}"))
            : string.Concat(text.Select(c => char.IsControl(c) ? $"\\x{(int)c:x2}" : c.ToString()));
    }

    /// <summary>Null: the bytes are UTF-8.</summary>
    public static byte[]? TryBinary(ReadOnlyMemory<byte> bytes) => Utf8.IsValid(bytes.Span) ? null : bytes.ToArray();

    /// <summary>Null: the bytes are not UTF-8.</summary>
    public static string? TryText(ReadOnlyMemory<byte> bytes) =>
        Utf8.IsValid(bytes.Span) ? Encoding.UTF8.GetString(bytes.Span) : null;

    /// <summary>A message of gRPC has an empty string in place of null.</summary>
    public static string? NullIfEmpty(string text) => text.Length > 0 ? text : null;

    private void Aligned(IReadOnlyList<string> headers, IReadOnlyList<IReadOnlyList<string>> rows)
    {
        int[] widths = [.. headers.Select((h, i) => rows.Select(r => r[i].Length).Append(h.Length).Max())];
        foreach (IReadOnlyList<string> row in rows.Prepend(headers))
        {
            output.WriteLine(string.Join("  ", row.Select((cell, i) => cell.PadRight(widths[i]))).TrimEnd());
        }
    }
}
