using System.Text;
using System.Text.Json;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Platform;

namespace Loom.Server.Cli.Maps.Reports;

/// <summary>
/// Writes the tables of one map. Each version of its records gets a table of its own, because a new version may give a
/// member another meaning, and only the application has the function that converts the old records.
/// </summary>
/// <param name="map">The map.</param>
/// <param name="state">Its state, read no earlier than the revision of the export.</param>
/// <param name="stem">The start of the names of its files.</param>
/// <param name="folder">The folder of the export.</param>
/// <param name="scale">The scale of the export's decimals.</param>
internal sealed class MapTables(MapSession map, MapState state, string stem, ExportFolder folder, SharedScale scale)
    : IDisposable
{
    /// <summary>Each version has an open file, and a writer without a class can give each record another version.</summary>
    private const int MaxVersions = 100;

    private readonly MapShape? shape = MapShape.Read(state.Shape.Span);
    private readonly SortedDictionary<int, TableFile> tables = [];

    /// <summary>Writes all records of one revision, and returns the table of each version.</summary>
    public async Task<SortedDictionary<int, TableFile>> WriteAsync(ILoomStore store, Revision revision)
    {
        // A version without records gets its table too, so that a report does not fail on the day when it is empty.
        foreach (int version in shape?.Versions.Keys.AsEnumerable() ?? [])
        {
            TableOf(version);
        }

        long count = 0;
        await foreach (KeyValue record in map.ScanAsync(store, map.Keys.Records, revision))
        {
            Add(record);
            count++;
            map.Session.Progress.Show($"Exporting {stem}", (double)count / Math.Max(count, state.Records));
        }

        if (tables.Count == 0)
        {
            TableOf(1);
        }

        foreach (TableFile table in tables.Values)
        {
            table.Finish();
        }

        return tables;
    }

    public void Dispose()
    {
        foreach (TableFile table in tables.Values)
        {
            table.Dispose();
        }
    }

    /// <summary>A JSON string with half a surrogate pair, or with bytes that are no UTF-8, is an invalid operation.</summary>
    private static bool IsUnreadable(Exception error) =>
        error is JsonException or FormatException or DecoderFallbackException or InvalidOperationException;

    private void Add(KeyValue record)
    {
        (int version, ReadOnlyMemory<byte> value) = RecordVersion.Split(record.Value);
        TableFile table = TableOf(version);
        try
        {
            table.Add(map.Keys.IdOf(record.Key).Span, value);
        }
        catch (Exception error) when (IsUnreadable(error))
        {
            string key = map.KeyOf(record.Key);
            throw CommandException.Failure(
                $"the record {key} does not fit the shape of the map {map.Name}: {error.Message.TrimEnd('.')}",
                $"correct or delete it; this shows it: loom map get {ShellWord.Of(map.Name)} {ShellWord.Of(key)}"
            );
        }
    }

    private TableFile TableOf(int version)
    {
        if (tables.TryGetValue(version, out TableFile? known))
        {
            return known;
        }

        if (tables.Count == MaxVersions)
        {
            throw CommandException.Failure(
                $"the map {map.Name} has more than {MaxVersions} versions, and each would be a table",
                "export this map alone, without --to"
            );
        }

        tables[version] = new(folder.CreateFile($"{stem}.v{version}.jsonl"), shape, version, scale);
        return tables[version];
    }
}
