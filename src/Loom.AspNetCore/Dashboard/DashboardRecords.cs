using System.Text;
using System.Text.Json.Nodes;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Dashboard;

/// <summary>Lets the key browser show and find the records of maps as <c>loom map</c> does.</summary>
internal static class DashboardRecords
{
    /// <summary>
    /// Adds the field <c>record</c> to a row if its key is a record of a map, and returns the row. The row's value is
    /// then the readable JSON without its version mark, and <c>shownSize</c> is the full length of that JSON.
    /// </summary>
    public static JsonObject Describe(JsonObject row, KeyValue pair, int valueBytes)
    {
        if (MapSearch.OfRecord(pair.Key) is not { } map)
        {
            return row;
        }

        (int version, ReadOnlyMemory<byte> value) = RecordVersion.Split(pair.Value);

        // A page has 50 rows and is loaded every five seconds, so a huge value is shown as it is stored.
        if (value.Length <= DashboardKeys.MostValueBytes && RecordJson.Readable(value.Span) is { } json)
        {
            value = Encoding.UTF8.GetBytes(json);
        }

        row["value"] = DashboardCall.Base64(value[..Math.Min(value.Length, valueBytes)]);
        row["shownSize"] = value.Length;
        row["record"] = new JsonObject
        {
            ["map"] = KeyText.Of(map.Name),
            ["key"] = RecordKeyText.Show(map.IdOf(pair.Key).Span),
            ["version"] = version,
        };
        return row;
    }

    /// <summary>
    /// Returns the range of the keys that start with the prefix. If there are none, and the prefix names a record as
    /// people write it, such as <c>customers/r/42</c>, it returns the range of that record, or of the records whose
    /// tuple keys start with these parts.
    /// </summary>
    public static KeyRange Search(ILoomReplica store, byte[] prefix)
    {
        IEnumerable<KeyRange> written = MapSearch.OfRecord(prefix) is { } map
            ? RecordKeyText.RangesOf(map, KeyText.Of(map.IdOf(prefix)))
            : [];
        KeyRange literal = KeyRange.Prefix(prefix);
        return written.Prepend(literal).FirstOrDefault(range => DashboardKeys.First(store, range) is not null, literal);
    }
}
