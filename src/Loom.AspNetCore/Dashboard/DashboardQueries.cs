using System.Text.Json.Nodes;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Serves the key browser's filter. The field <c>prefix</c> names the map, as in <c>customers/r/</c>. The store answers only
/// a caller who may read all records of that map.
/// </summary>
internal static class DashboardQueries
{
    /// <summary>Returns one page of the records that meet <c>where</c>, sorted by <c>order</c>. It starts behind the cursor <c>from</c>.</summary>
    public static async Task<JsonObject> FindAsync(DashboardCall call)
    {
        try
        {
            return await SearchAsync(call);
        }
        catch (ArithmeticException failure)
        {
            throw new DashboardRefusal(StatusCodes.Status400BadRequest, $"Cannot search. {failure.Message}");
        }
    }

    private static async Task<JsonObject> SearchAsync(DashboardCall call)
    {
        MapKeys map = MapSearch.OfRecord(call.Bytes("prefix"))
            ?? throw DashboardRefusal.Wrong("The prefix names no map.");
        WrittenQuery written = Parse(
            await MapState.ReadAsync(call.Store, map, ReadConsistency.Local, call.Token),
            call
        );
        StoreQuery all = written.Query;
        CursorCipher cipher = new(call.Store, written.Indexes.Name, all);
        StoreQuery first = all with { After = await PlaceOfAsync(call, cipher), Take = DashboardKeys.Rows + 1 };

        // Only the start of each value is kept, because the records of a page may be large.
        using QueryRun run = written.Start(call.Store);
        List<(JsonNode Shown, RowPlace Place)> rows = await run.RowsAsync(first, mayStopEarly: false, call.Token)
            .Select(row => ((JsonNode)DashboardKeys.Row(row.Record!), row.Place))
            .ToListAsync(call.Token);
        QueryExplanation how = run.Explain();
        bool hasMore = rows.Count > DashboardKeys.Rows;
        long total = first.After is null && !hasMore ? rows.Count : await run.CountAsync(all, call.Token);
        return new()
        {
            ["rows"] = DashboardCall.List(rows.Take(DashboardKeys.Rows).Select(row => row.Shown)),
            ["total"] = total,
            ["next"] = hasMore ? await cipher.EncryptAsync(new(IsBackward: false, rows[^2].Place), call.Token) : null,
            ["read"] = how.RecordsRead,
            ["index"] = how.IndexName,
            ["advice"] = how.Advice,
            ["leftOut"] = written.LeftOut,
            ["versionNote"] = written.VersionNote,
        };
    }

    private static WrittenQuery Parse(MapState state, DashboardCall call)
    {
        try
        {
            return new(state, call.Text("where"), call.Text("order"));
        }
        catch (QueryTextException wrong)
        {
            throw new DashboardRefusal(StatusCodes.Status400BadRequest, $"Cannot search: {wrong.Message}; {wrong.Fix}");
        }
    }

    private static async Task<RowPlace?> PlaceOfAsync(DashboardCall call, CursorCipher cipher)
    {
        string cursor = call.Text("from");
        try
        {
            return cursor.Length == 0 ? null : (await cipher.DecryptAsync(cursor, call.Token)).Place;
        }
        catch (ArgumentException)
        {
            throw DashboardRefusal.Wrong("The address names no page of this search.");
        }
    }
}
