using Loom.AspNetCore.Records;
using Loom.Core.Shapes;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Maps;

/// <summary>Adds the shape of an export to that of a map, before the first record is imported.</summary>
internal static class ShapeImport
{
    private const int MaxNamedMembers = 5;

    /// <exception cref="CommandException">The classes of the map would misread the exported records.</exception>
    public static async Task RunAsync(MapSession map, MapShape? exported)
    {
        if (exported is null)
        {
            map.Session.Note(
                "note: the file has no shape, so nothing checks that its records fit the classes of the map"
            );
            return;
        }

        ReadOnlyMemory<byte> stored = (await map.ReadStateAsync()).Shape;
        MapShape union = stored.IsEmpty ? exported : Unite(map.Name, ShapeCommands.Parse(map.Name, stored), exported);
        byte[] next = union.Write();
        if (!stored.Span.SequenceEqual(next))
        {
            await map.ReplaceShapeAsync(stored, next);
        }
    }

    private static MapShape Unite(string map, MapShape own, MapShape exported)
    {
        try
        {
            // The map's classes will read the exported records, so the rules are those for a reader of these records.
            return own.MergeInto(exported, map, writes: false) ?? exported;
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.ShapeMismatch)
        {
            throw CommandException.Failure(
                $"the records of the file do not fit the shape of the map {map}, and nothing was imported. Only the file has: {Difference(exported, own)}. Only the map has: {Difference(own, exported)}",
                "import them into a new map; or edit the records so that they fit, and delete the file's first line"
            );
        }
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
