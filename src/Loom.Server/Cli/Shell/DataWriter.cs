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
    public void Json(params IJsonOutput[] parts) => output.WriteLine($"{Opening(parts)}}}");

    /// <summary>A list as JSON: an object for each item, or one object that holds them all.</summary>
    /// <param name="items">What is listed.</param>
    /// <param name="name">The property of the one object that holds the items.</param>
    /// <param name="head">Its properties before that.</param>
    public void JsonList<T>(IEnumerable<T> items, string name, IJsonOutput? head = null)
        where T : IJsonOutput
    {
        if (Mode == OutputMode.Json)
        {
            string list = string.Join(',', items.Select(item => JsonOf(item)));
            output.WriteLine($"{Opening(head is null ? [] : [head])},\"{name}\":[{list}]}}");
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
    /// A fact without a text is left out.
    /// </summary>
    public void Fact(string name, string? text)
    {
        if (text is not null)
        {
            output.WriteLine(Mode == OutputMode.Plain ? $"{name}\t{text}" : $"{name, -11} {text}");
        }
    }

    /// <summary>One thing in each mode: as JSON, or as a <see cref="Fact"/> on each line.</summary>
    public void Facts(IJsonOutput json, params IEnumerable<(string Name, string? Text)> facts)
    {
        if (IsJson)
        {
            Json(json);
            return;
        }

        foreach ((string name, string? text) in facts)
        {
            Fact(name, text);
        }
    }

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

    /// <summary>A list in each mode: as <see cref="JsonList"/>, or as a table. An empty table is usually left out.</summary>
    public void Records<T, TJson>(
        IReadOnlyList<T> records,
        Func<T, TJson> item,
        string name,
        IReadOnlyList<string> headers,
        Func<T, IReadOnlyList<string>> row,
        bool isWide = false,
        bool showsEmptyTable = false,
        IJsonOutput? head = null
    )
        where TJson : IJsonOutput
    {
        if (IsJson)
        {
            JsonList(records.Select(item), name, head);
        }
        else if (records.Count > 0 || showsEmptyTable)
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

    /// <summary>An object that is not closed yet. Each record goes into it without its own braces.</summary>
    private static string Opening(IJsonOutput[] parts) =>
        "{\"format\":1" + string.Concat(parts.Select(part => "," + JsonOf(part)[1..^1]));

    private static string JsonOf(IJsonOutput record)
    {
        ArrayBufferWriter<byte> buffer = new();
        using Utf8JsonWriter json = new(buffer, JsonOptions);
        JsonSerializer.Serialize(json, record, record.GetType(), OutputJson.Default);
        return Encoding.UTF8.GetString(buffer.WrittenSpan);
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
