using Loom.AspNetCore.Records;
using Loom.Core.Shapes;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Maps;

/// <summary>Adds the shape of an export to that of a map, before the first record is imported.</summary>
internal static class ShapeImport
{
    private const int MaxNamedMembers = 5;

    /// <returns>Whether the records of the file may have members that the classes of the map lack.</returns>
    /// <exception cref="CommandException">The classes of the map would misread the exported records.</exception>
    public static async Task<bool> RunAsync(MapSession map, MapShape? exported)
    {
        if (exported is null)
        {
            map.Session.Note(
                "note: the file has no shape, so nothing checks that its records fit the classes of the map"
            );
            return true;
        }

        // Only a DbContext defines a table. A copy of its rows is an ordinary map, or the store would refuse them.
        exported = exported with { Table = null };
        ReadOnlyMemory<byte> stored = (await map.ReadStateAsync()).Shape;
        MapShape? own = stored.IsEmpty ? null : ShapeCommands.Parse(map.Name, stored);
        MapShape union = own is null ? exported : Unite(map.Name, own, exported);
        byte[] next = union.Write();
        if (!stored.Span.SequenceEqual(next))
        {
            await map.ReplaceShapeAsync(stored, next);
        }

        return own is not null && ShapeRow.Of(union).ExceptBy(ShapeRow.Of(own).Select(PlaceOf), PlaceOf).Any();

        static (string, string) PlaceOf(ShapeRow row) => (row.Part, row.Member);
    }

    private static MapShape Unite(string map, MapShape own, MapShape exported)
    {
        // The map's classes will read the exported records, so the rules are those for a reader of these records.
        if (own.RefusalsBy(exported, map, writes: false, indexed: []).Any())
        {
            throw CommandException.Failure(
                $"the records of the file do not fit the shape of the map {map}, and nothing was imported. Only the file has: {Difference(exported, own)}. Only the map has: {Difference(own, exported)}",
                "import them into a new map; or edit the records so that they fit, and delete the file's first line"
            );
        }

        return exported.MergeInto(own) is null ? own : own.MergeInto(exported) ?? exported;
    }

    private static string Difference(MapShape shape, MapShape other)
    {
        IEnumerable<string> rows = ShapeRow
            .Of(shape)
            .Except(ShapeRow.Of(other))
            .Take(MaxNamedMembers)
            .Select(row => $"{row.Part} {row.Member} as {row.Type}");
        return DataWriter.Printable(
            System.Text.Encoding.UTF8.GetBytes(string.Join("; ", rows.DefaultIfEmpty("nothing")))
        );
    }
}
