using System.Text.Json.Nodes;
using Loom.AspNetCore.Records;
using Loom.Core.Model;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Serves the key browser's search by an index. The field <c>prefix</c> names the map, as in <c>customers/r/</c>. The store
/// answers only a caller who may read all records of that map.
/// </summary>
internal static class DashboardIndexes
{
    /// <summary>Lists the map's indexes.</summary>
    public static JsonObject List(DashboardCall call)
    {
        StoredIndex[] indexes = MapSearch.OfRecord(call.Bytes("prefix")) is { } map
            ? StoredIndex.ReadAll(call.Store.Range(StoredIndex.Query(map.Records)))
            : [];
        return new() { ["rows"] = Rows(indexes) };
    }

    /// <summary>Describes the indexes of one map. Those that share a name, as during a deployment, go by their ids.</summary>
    public static JsonArray Rows(IReadOnlyList<StoredIndex> indexes)
    {
        IEnumerable<JsonObject> rows = indexes.Select(index => new JsonObject
        {
            ["id"] = index.Id,
            ["name"] = indexes.Count(other => other.Name == index.Name) > 1 ? index.Id : index.Name,
            ["state"] = MapState.StateOf(index),
            ["holds"] = index.Definition.ToString(),
            ["problem"] = index.Problem,
        });
        return DashboardCall.List(rows);
    }

    /// <summary>Returns one page of the records that have <c>value</c> in <c>index</c>. The page starts at <c>from</c>.</summary>
    public static async Task<JsonObject> FindAsync(DashboardCall call)
    {
        MapKeys map = MapSearch.OfRecord(call.Bytes("prefix"))
            ?? throw DashboardRefusal.Wrong("The prefix names no map.");
        RangeResult catalog = call.Store.Range(StoredIndex.Query(map.Records));
        StoredIndex index = RequireBuilt(catalog, call.Text("index"));
        IndexSearch search = new(map, index);
        RangeQuery all = QueryFor(search, call.Text("value"), catalog.Revision);
        byte[] from = call.Bytes("from");
        RangeQuery rest = all with
        {
            Range = all.Range.Contains(from) ? all.Range with { Start = from } : all.Range,
            Limit = DashboardKeys.Rows + 1,
        };

        List<JsonNode> rows = [];
        ReadOnlyMemory<byte> next = default;
        await foreach (
            (ReadOnlyMemory<byte> position, KeyValue record) in search.ReadAsync(call.Store, rest, call.Token)
        )
        {
            if (rows.Count == DashboardKeys.Rows)
            {
                next = position;
                break;
            }

            rows.Add(DashboardKeys.Row(record));
        }

        JsonObject page = DashboardKeys.Page(rows, call.Store.Range(all with { CountOnly = true }).TotalCount, next);
        page["holds"] = index.Definition.ToString();
        page["lacking"] = await search.DescribeUnknownAsync(call.Store, call.Token);
        return page;
    }

    private static StoredIndex RequireBuilt(RangeResult catalog, string id) =>
        Array.Find(StoredIndex.ReadAll(catalog), index => index.Id == id) switch
        {
            null => throw new DashboardRefusal(
                StatusCodes.Status404NotFound,
                "The map has no such index. It may have been dropped."
            ),
            { IsBuilt: false } => throw new DashboardRefusal(
                StatusCodes.Status503ServiceUnavailable,
                "The index is not built yet, so it may lack any record. The result appears when its build has ended."
            ),
            var built => built,
        };

    private static RangeQuery QueryFor(IndexSearch search, string value, Revision revision)
    {
        try
        {
            return search.QueryFor(value, revision);
        }
        catch (IndexValueException wrong)
        {
            throw new DashboardRefusal(StatusCodes.Status400BadRequest, $"Cannot search: {wrong.Message}; {wrong.Fix}");
        }
    }
}
