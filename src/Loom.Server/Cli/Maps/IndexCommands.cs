using System.CommandLine;
using System.Globalization;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Model;
using Loom.Store.Records;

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
                map => new MapOutput(
                    KeyText.Of(map.Keys.Name),
                    map.Records,
                    map.Indexes.Select(index => Describe(map, index))
                ),
                "maps",
                ["MAP", "RECORDS", "INDEXES"],
                map =>
                    [
                        DataWriter.Printable(map.Keys.Name),
                        map.Records.ToString(CultureInfo.InvariantCulture),
                        string.Join(", ", map.Indexes.Select(index => $"{index.Stored.Name} ({StateOf(index)})")),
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
            new("indexes", "Show the indexes of a map, with their pending records, duplicates and failed builds"),
            async (_, map) =>
            {
                MapState state = await map.RequireStateAsync();
                if (map.Session.Data.IsJson)
                {
                    map.Session.Data.JsonList(state.Indexes.Select(index => Describe(state, index)), "indexes");
                    return ExitCode.Ok;
                }

                foreach (IndexStatus index in state.Indexes)
                {
                    WriteFacts(map.Session.Data, state, index);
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
            StoredIndex index = map.RequireIndex(await map.RequireStateAsync(), parsed.GetRequiredValue(name)).Stored;
            DeleteResult result = await map.Session.Client.WriteAsync(async store =>
            {
                DeleteResult dropped = await store.DeleteAsync(
                    KeyRange.Single(map.Keys.Definition(index.Id)),
                    map.Token
                );
                await SteppedDelete.FinishDropsAsync(store, map.Keys, map.Token);
                return dropped;
            });
            map.Session.Data.LineOrJson($"OK\t{result.Revision.Number}", new MapChangeOutput(result.Revision.Number));
            map.Session.Note("An application that still has this index will define it again.");
            return ExitCode.Ok;
        });
    }

    /// <summary>
    /// Returns a text that names the first records that the application has not indexed in this index yet, and counts
    /// the others.
    /// </summary>
    public static string PendingText(MapState map, IndexStatus index)
    {
        string[] keys = map.PendingKeys(index);
        long others = index.Pending.TotalCount - keys.Length;
        return string.Join(' ', keys) + (others > 0 ? $" and {others} more" : "");
    }

    private static async Task<List<MapState>> ReadAllAsync(LoomClient store, KeyRange range, CancellationToken token)
    {
        await store.ReadBarrierAsync(token);
        List<MapState> maps = [];
        foreach (string name in (await MapSearch.FindAsync(store, range, int.MaxValue, token)).Names)
        {
            maps.Add(await MapState.ReadAsync(store, new MapKeys(name), ReadConsistency.Local, token));
        }

        return maps;
    }

    private static string StateOf(IndexStatus index)
    {
        string state = index switch
        {
            { Stored: { IsBuilt: false, Problem: not null } } => "build failed",
            { Stored.IsBuilt: false } => "not built",
            { Pending.TotalCount: > 0 and long pending } => $"{pending} pending",
            _ => "built",
        };
        return index.Stored.Duplicates is null ? state : state + "; has duplicates";
    }

    private static void WriteFacts(DataWriter data, MapState map, IndexStatus index)
    {
        data.Fact("index", index.Stored.Name);
        data.Fact("id", index.Stored.Id);
        data.Fact("holds", OneLine(index.Stored.Definition?.ToString()));
        data.Fact("state", StateOf(index));
        data.Fact("pending", index.Pending.TotalCount > 0 ? PendingText(map, index) : null);
        foreach (
            (string name, string? text) in new[]
            {
                ("problem", index.Stored.Problem),
                ("duplicates", index.Stored.Duplicates),
            }
        )
        {
            foreach (string line in text?.Split('\n') ?? [])
            {
                data.Fact(name, OneLine(line));
            }
        }
    }

    private static string? OneLine(string? text) =>
        text is null ? null : DataWriter.Printable(Encoding.UTF8.GetBytes(text));

    private static IndexOutput Describe(MapState map, IndexStatus index) =>
        new(
            index.Stored.Name,
            index.Stored.Id,
            index.Stored.Definition?.Type,
            IndexDefinition.IsUniqueId(index.Stored.Id),
            index.Stored.Definition?.Selector.ToString(),
            index.Stored.IsBuilt,
            index.Pending.TotalCount,
            map.PendingKeys(index),
            index.Stored.Problem,
            index.Stored.Duplicates
        );
}
