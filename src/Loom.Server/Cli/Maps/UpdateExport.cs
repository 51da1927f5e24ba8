using System.Text;
using System.Text.Json;
using Loom.Core.Records;

namespace Loom.Server.Cli.Maps;

/// <summary>
/// Carries the states of a map's named updates through an export. Without them, the application would run a finished update again
/// on the imported records, and one that multiplies a price would do so twice.
/// </summary>
internal static class UpdateExport
{
    /// <summary>Returns the states at the revision of an export as one JSON object, or null if the map has none.</summary>
    public static async Task<RawJson?> ReadAsync(MapSession map, ILoomStore store, Revision at)
    {
        List<string> states = [];
        await foreach (KeyValue pair in map.ScanAsync(store, map.Keys.Updates, at))
        {
            if (UpdateState.Read(pair.Value) is { } state)
            {
                JsonEncodedText name = JsonEncodedText.Encode(NameOf(map, pair));
                states.Add($"\"{name}\":{Encoding.UTF8.GetString(state.Write())}");
            }
        }

        return states.Count == 0 ? null : new($"{{{string.Join(',', states)}}}");
    }

    /// <summary>
    /// Gives an empty map the states of an export. A map with records keeps its own, because they describe those records. It then
    /// gets a note for each update that has run on only one side.
    /// </summary>
    public static async Task ImportAsync(MapSession map, Dictionary<string, UpdateState> exported)
    {
        bool isEmpty = (await map.ReadStateAsync()).Records == 0;
        RangeResult read = await map.Session.Client.ReadAsync(store =>
            store.RangeAsync(new(map.Keys.Updates) { KeysOnly = true }, map.Token).AsTask()
        );
        string[] own = [.. read.KeyValues.Select(pair => NameOf(map, pair))];
        foreach (string name in own.Except(exported.Keys))
        {
            Note(
                map,
                $"the update {name} has run on this map, but not on the records of the file, and will not run on them"
            );
        }

        foreach ((string name, UpdateState state) in exported)
        {
            if (isEmpty)
            {
                PutOperation put = new(map.Keys.Update(name), state.Write());
                await map.Session.Client.WriteAsync(store => store.TransactAsync(new([], [put], []), null, map.Token));
            }
            else if (!own.Contains(name))
            {
                Note(
                    map,
                    $"the update {name} has run on the records of the file, but not on this map, and would run on them again"
                );
            }
        }
    }

    private static string NameOf(MapSession map, KeyValue state) =>
        Encoding.UTF8.GetString(state.Key.Span[map.Keys.Updates.Start.Length..]);

    private static void Note(MapSession map, string text) =>
        map.Session.Note("note: " + Shell.DataWriter.Printable(Encoding.UTF8.GetBytes(text)));
}
