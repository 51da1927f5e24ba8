using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map list</c>, <c>loom map indexes</c> and <c>loom map drop-index</c>.</summary>
internal static class IndexCommands
{
    public static Command List(CommandLineOptions common)
    {
        Command command = new("list", "List the maps, with their indexes and the state of each");
        Argument<string?> prefix = command.Optional<string?>("prefix", "only maps whose name begins with this text");
        return common.SetAction(command, async (parsed, session) =>
        {
            KeyRange range = KeyRange.Prefix(parsed.GetValue(prefix) ?? "");
            List<MapState> maps = await session.Client.ReadAsync(store =>
                ReadAllAsync(store, range, session.CancellationToken)
            );
            session.Data.Records(
                maps,
                map => new MapOutput(KeyText.Of(map.Keys.Name), map.Records, map.Indexes.Select(Describe)),
                "maps",
                ["MAP", "RECORDS", "INDEXES"],
                map =>
                    [
                        DataWriter.Printable(map.Keys.Name),
                        map.Records.ToString(CultureInfo.InvariantCulture),
                        string.Join(", ", map.Indexes.Select(index => $"{index.Name} ({MapState.StateOf(index)})")),
                    ]
            );
            if (maps.Count == 0)
            {
                session.Note("There are no such maps.");
            }

            return ExitCode.Ok;
        });
    }

    public static Command Show(CommandLineOptions common) =>
        MapCommands.OnMap(
            common,
            new("indexes", "Show the indexes of a map, with their duplicates and failed builds"),
            async (_, map) =>
            {
                MapState state = await map.RequireStateAsync();
                IndexOutput[] details = await map.Session.Client.ReadAsync(store =>
                    Task.WhenAll(state.Indexes.Select(index => ExamineAsync(map, store, index)))
                );
                if (map.Session.Data.IsJson)
                {
                    map.Session.Data.JsonList(details, "indexes");
                    return ExitCode.Ok;
                }

                foreach ((StoredIndex index, IndexOutput found) in state.Indexes.Zip(details))
                {
                    WriteFacts(map.Session.Data, index, found);
                }

                if (state.Indexes.Count == 0)
                {
                    map.Session.Note($"The map {map.Name} has no indexes.");
                }

                return ExitCode.Ok;
            }
        );

    public static Command Drop(CommandLineOptions common)
    {
        Command command = new("drop-index", "Delete an index with all its entries; the records stay");
        Argument<string> name = command.Argument<string>("index", "the index's name");
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            MapState state = await map.RequireStateAsync();
            StoredIndex index = map.RequireIndex(state, parsed.GetRequiredValue(name));
            Transaction drop = new([], [IndexOperation.Of(IndexAction.Drop, map.Keys, index.Id)], []);
            TransactionResult result = await map.Session.Client.WriteAsync(store =>
                store.TransactAsync(drop, null, map.Token)
            );
            map.Session.Data.LineOrJson($"OK\t{result.Revision.Number}", new MapChangeOutput(result.Revision.Number));
            map.Session.Note("An application that still has this index will define it again.");
            return ExitCode.Ok;
        });
    }

    private static async Task<List<MapState>> ReadAllAsync(LoomClient store, KeyRange range, CancellationToken token)
    {
        await store.ReadBarrierAsync(token);
        List<MapState> maps = [];
        (List<string> names, _) = await MapSearch.FindAsync(store, range, maxPages: int.MaxValue, token);
        foreach (string name in names)
        {
            maps.Add(await MapState.ReadAsync(store, new MapKeys(name), ReadConsistency.Local, token));
        }

        return maps;
    }

    /// <summary>Describes an index, and names the first records that share a value or whose value is not known.</summary>
    private static async Task<IndexOutput> ExamineAsync(MapSession map, ILoomStore store, StoredIndex index)
    {
        const int Shown = 20;
        List<string[]> groups = await Duplicates.FindAsync(store, map.Keys, index, map.Token);
        IEnumerable<string> lines = groups
            .Take(Shown)
            .Select(ids => string.Join(" and ", ids.Take(Shown).Select(id => RecordKeyText.Show(KeyText.Bytes(id)))));
        string? unknown = await IndexSurvey.DescribeUnknownAsync(store, map.Keys, index, map.Token);
        IndexOutput summary = Describe(index);
        return summary with
        {
            Problem = index.Problem ?? unknown,
            Duplicates = groups.Count == 0 ? null : string.Join('\n', lines.Prepend(summary.Duplicates)),
        };
    }

    private static void WriteFacts(DataWriter data, StoredIndex index, IndexOutput found)
    {
        data.Fact("index", index.Name);
        data.Fact("id", index.Id);
        data.Fact("holds", OneLine(index.Definition.ToString()));
        data.Fact("state", MapState.StateOf(index));
        foreach ((string name, string? text) in new[] { ("problem", found.Problem), ("duplicates", found.Duplicates) })
        {
            foreach (string line in text?.Split('\n') ?? [])
            {
                data.Fact(name, OneLine(line));
            }
        }
    }

    private static string? OneLine(string? text) =>
        text is null ? null : DataWriter.Printable(Encoding.UTF8.GetBytes(text));

    private static IndexOutput Describe(StoredIndex index) =>
        new(
            index.Name,
            index.Id,
            index.Definition.Type,
            index.Definition.IsUnique,
            index.Definition.Selector.ToString(),
            index.IsBuilt,
            index.Problem
                ?? (index.UnknownRecords == 0 ? null : $"the value of {index.UnknownRecords} records is not known"),
            index.Duplicates == 0 ? null : $"{index.Duplicates} records repeat a value"
        );
}
