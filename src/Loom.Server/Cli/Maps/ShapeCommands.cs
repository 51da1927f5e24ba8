using System.CommandLine;
using System.Text;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;
using Loom.Platform;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Maps;

/// <summary>Defines <c>loom map shapes</c> and <c>loom map drop-shape</c>.</summary>
internal static class ShapeCommands
{
    public static Command Show(CommandLineOptions common)
    {
        Command command = new("shapes", "Show the members that maps store; with -o json, as a file for the test store");
        Argument<string?> only = command.Optional<string?>("map", "only this map");
        return common.SetAction(command, async (parsed, session) =>
        {
            string? name = parsed.GetValue(only);
            KeyRange range = name is null ? KeyRange.Prefix("") : MapCommands.Open(session, name).Keys.Records;
            RangeResult read = await session.Client.ReadAsync(store =>
                store
                    .RangeAsync(StoredShape.Query(range), ReadConsistency.Linearizable, session.CancellationToken)
                    .AsTask()
            );
            if (read.KeyValues.Count == 0)
            {
                throw NoShape(name);
            }

            RangeResult indexes = await session.Client.ReadAsync(store =>
                store
                    .RangeAsync(StoredIndex.Query(range), ReadConsistency.Linearizable, session.CancellationToken)
                    .AsTask()
            );
            Write(session.Data, read.KeyValues, indexes.KeyValues);
            return ExitCode.Ok;
        });
    }

    public static Command Drop(CommandLineOptions common)
    {
        Command command = new("drop-shape", "Forget which members a map stores, as after its deletion; records stay");
        Option<bool> yes = command.Flag("--yes", "do not ask, although the map has records");
        return MapCommands.OnMap(common, command, async (parsed, map) =>
        {
            MapState state = await map.ReadStateAsync();
            if (state.Shape.IsEmpty)
            {
                throw NoShape(map.Name);
            }

            bool needsConsent = !parsed.GetValue(yes) && MapShape.Read(state.Shape.Span) is not null;
            if (needsConsent && (state.Records > 0 || state.IsTable))
            {
                RequireConsent(map, state);
            }

            if (state.Records > 0)
            {
                await map.RequireReadsAsync();
            }

            Revision revision = await map.ReplaceShapeAsync(
                state.Shape,
                next: default,
                onlyIfEmpty: needsConsent && state.Records == 0
            );
            if (state is { IsTable: true, Records: 0 })
            {
                // Without this key, an application that still has the table defines it again. If rows are left, the key
                // stays, because only it tells the next start that they are those of a table.
                await map.Session.Client.WriteAsync(store =>
                    store.DeleteAsync(KeyRange.Single(map.Keys.Table), map.Token)
                );
            }

            map.Session.Data.LineOrJson($"OK\t{revision.Number}", new MapChangeOutput(revision.Number));
            map.Session.Note(
                "Restart the applications that still use this map. The first write after that stores a new shape."
            );
            return ExitCode.Ok;
        });
    }

    /// <summary>Parses a stored shape, or throws the error that says how to drop it.</summary>
    public static MapShape Parse(string map, ReadOnlyMemory<byte> stored) =>
        MapShape.Read(stored.Span)
        ?? throw CommandException.Failure(
            $"the shape of the map {ShellWord.Of(map)} cannot be read, and nothing was changed",
            $"drop it: loom map drop-shape {ShellWord.Of(map)}"
        );

    private static void Write(DataWriter data, IReadOnlyList<KeyValue> shapes, IReadOnlyList<KeyValue> indexes)
    {
        string[][] rows =
        [
            .. from pair in shapes
            let map = KeyText.Of(pair.Key)
            from row in ShapeRow.Of(Parse(map, pair.Value))
            select new[] { map, row.Part, row.Member, row.Type },
        ];
        if (!data.IsJson)
        {
            data.Table(["MAP", "PART", "MEMBER", "TYPE"], rows, isWide: true);
            return;
        }

        byte[] file = ShapeFile.Write(shapes, indexes);
        data.Raw(data.Mode == OutputMode.JsonLines ? Encoding.UTF8.GetBytes(RecordJson.Readable(file)!) : file);
    }

    private static void RequireConsent(MapSession map, MapState state)
    {
        string risk = state.IsTable
            ? $"{map.Name} is a table of EF Core. Without its shape, any writer can change its rows, and break its foreign keys"
            : $"{map.Name} has {state.Records} records. Without its shape, a class with a renamed or changed member is no longer refused, and reads wrong values from them";
        if (map.Session.Context.Ask?.Invoke($"The map {risk}. Drop the shape?") != true)
        {
            throw CommandException.Failure(
                $"nothing was changed: the map {risk}",
                "to drop it all the same, run the command again with --yes"
            );
        }
    }

    private static CommandException NoShape(string? map) =>
        new(
            ExitCode.NotFound,
            map is null ? "no map has a shape" : $"the map {map} has no shape",
            "a map gets its shape when an application first writes it; loom map list shows the maps"
        );
}
