using System.Buffers;
using System.Text.Encodings.Web;
using System.Text.Json;
using Loom.Core.Shapes;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>Writes the records that have one version of a map into a file, with one JSON object on each line.</summary>
internal sealed class TableFile : IDisposable
{
    private static readonly JsonWriterOptions Options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly FileStream file;
    private readonly KeyColumns key;
    private readonly ValueColumns value;

    // A writer on the file itself would flush that file for each line.
    private readonly ArrayBufferWriter<byte> line = new();
    private readonly Utf8JsonWriter writer;

    /// <param name="file">The empty file, which this object closes.</param>
    /// <param name="shape">The shape of the map, or null if it has none.</param>
    /// <param name="version">The version of the records.</param>
    /// <param name="scale">The scale of the export's decimals.</param>
    public TableFile(FileStream file, MapShape? shape, int version, SharedScale scale)
    {
        SqlNames names = new();
        this.file = file;
        key = new(shape?.Key, names, scale);
        value = ValueColumns.Of(shape?.Versions.GetValueOrDefault(version), names, scale);
        writer = new(line, Options);
    }

    public string FileName => Path.GetFileName(file.Name);

    public long Records { get; private set; }

    public IEnumerable<NamedColumn> Columns => key.Columns.Concat(value.Columns);

    /// <inheritdoc cref="Column.Notes"/>
    public IEnumerable<string> Notes => key.Columns.SelectMany(part => part.Values.Notes).Concat(value.Notes);

    /// <summary>Adds a record, given its key without the map's prefix and its value without the version mark.</summary>
    public void Add(ReadOnlySpan<byte> id, ReadOnlyMemory<byte> stored)
    {
        writer.WriteStartObject();
        key.Write(writer, id);
        value.Write(writer, stored);
        writer.WriteEndObject();
        writer.Flush();
        line.Write("\n"u8);
        file.Write(line.WrittenSpan);

        line.ResetWrittenCount();
        writer.Reset();
        Records++;
    }

    /// <summary>Writes the file to the disk, so that a crash cannot leave a whole script beside half a table.</summary>
    public void Finish() => file.Flush(flushToDisk: true);

    public void Dispose()
    {
        writer.Dispose();
        file.Dispose();
    }
}
