using System.Buffers;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Unicode;
using Loom.Server.Errors;
using Spectre.Console;

namespace Loom.Server.Cli.Shell;

/// <summary>Prints a command's data as a table, as plain lines or as JSON.</summary>
/// <remarks>
/// Each JSON object has <c>"format":1</c>. While that number stays, fields are only ever added. Keys and values are
/// text if they are UTF-8, and otherwise appear as <c>key_base64</c> and <c>value_base64</c>.
/// </remarks>
internal sealed class DataWriter(TextWriter output, OutputMode mode, bool isTerminal)
{
    private static readonly JsonWriterOptions JsonOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    public OutputMode Mode { get; } = mode;

    public bool IsJson => Mode is OutputMode.Json or OutputMode.JsonLines;

    /// <summary>Prints one JSON object on one line, with the properties of all the given parts.</summary>
    public void Json(params IJsonOutput[] parts) => output.WriteLine($"{Opening(parts)}}}");

    /// <summary>
    /// Prints a list as JSON: one object that holds all items for <c>-o json</c>, and otherwise one object for each
    /// item.
    /// </summary>
    /// <param name="items">The items of the list.</param>
    /// <param name="name">The property that holds the items in the single object.</param>
    /// <param name="head">The properties that come before the items in the single object.</param>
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

    public void Line(string text) => output.WriteLine(TerminalText.Lines(text));

    /// <summary>Prints a line with its control codes. The caller must have checked all stored text in it.</summary>
    public void StyledLine(string text) => output.WriteLine(text);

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
    /// Prints one named fact on a line of its own, or nothing if its text is null. It is for facts about one thing,
    /// which differ too much in length for a table.
    /// </summary>
    public void Fact(string name, string? text)
    {
        if (text is not null)
        {
            text = TerminalText.Cell(text);
            output.WriteLine(Mode == OutputMode.Plain ? $"{name}\t{text}" : $"{name, -11} {text}");
        }
    }

    /// <summary>
    /// Prints one thing: as JSON in the JSON modes, and otherwise as one <see cref="Fact"/> per line.
    /// </summary>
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

    /// <summary>Prints the exact bytes of a value, followed by a line end.</summary>
    /// <remarks>Bytes that are not UTF-8 go past the writer to its stream, because the writer would encode them. Only a
    /// writer without a stream, as in a test, gets them as Latin-1 characters.</remarks>
    public void Raw(ReadOnlyMemory<byte> value)
    {
        if (TryText(value) is { } text)
        {
            output.Write(text);
        }
        else if (output is StreamWriter writer)
        {
            writer.Flush();
            writer.BaseStream.Write(value.Span);
        }
        else
        {
            output.Write(Encoding.Latin1.GetString(value.Span));
        }

        output.WriteLine();
    }

    /// <summary>
    /// Prints rows as a table, or as tab-separated lines without headers in plain mode. A wide table gets no frame,
    /// because a frame that is fitted to the terminal would squeeze its columns.
    /// </summary>
    public void Table(IReadOnlyList<string> headers, IReadOnlyList<IReadOnlyList<string>> rows, bool isWide = false)
    {
        rows = [.. rows.Select(row => row.Select(TerminalText.Cell).ToArray())];
        if (Mode == OutputMode.Plain)
        {
            foreach (IReadOnlyList<string> row in rows)
            {
                output.WriteLine(string.Join('\t', row));
            }
        }
        else if (isTerminal && !isWide)
        {
            // Use Spectre only on a terminal, because elsewhere it wraps at 80 columns.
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

    /// <summary>
    /// Prints a list: with <see cref="JsonList"/> in the JSON modes, and otherwise as a table. An empty table is left
    /// out, unless <paramref name="showsEmptyTable"/> is set.
    /// </summary>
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
    /// Returns bytes as text that stays on one line. Control characters, and bytes that are not UTF-8, are written as
    /// \xNN.
    /// </summary>
    public static string Printable(ReadOnlyMemory<byte> bytes)
    {
        string? text = TryText(bytes);
        return text is null
            ? string.Concat(bytes.ToArray().Select(b => b is >= 0x20 and < 0x7F ? ((char)b).ToString() : $"\\x{b:x2}"))
            : TerminalText.Cell(text);
    }

    /// <summary>Returns a copy of the bytes if they are not valid UTF-8, and otherwise null.</summary>
    public static byte[]? TryBinary(ReadOnlyMemory<byte> bytes) => Utf8.IsValid(bytes.Span) ? null : bytes.ToArray();

    /// <summary>Returns the bytes as text if they are valid UTF-8, and otherwise null.</summary>
    public static string? TryText(ReadOnlyMemory<byte> bytes) =>
        Utf8.IsValid(bytes.Span) ? Encoding.UTF8.GetString(bytes.Span) : null;

    /// <summary>Returns null for an empty string, which is what a gRPC message has in place of null.</summary>
    public static string? NullIfEmpty(string text) => text.Length > 0 ? text : null;

    /// <summary>
    /// Returns the start of a JSON object for a command's output, without its closing brace. It has the property
    /// <c>format</c>, and then the properties of each given object.
    /// </summary>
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
