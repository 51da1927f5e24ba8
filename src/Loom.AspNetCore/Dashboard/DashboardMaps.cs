using System.Text.Json.Nodes;
using Loom.AspNetCore.Records;
using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;
using Loom.Core.Subscriptions;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Serves the dashboard's views of maps. A caller sees a map only with the right to read all its records, and one of its
/// subscriptions only with the right to read the state of that too. All reads are local.
/// </summary>
/// <param name="store">The store with all rights. It finds the names, and this class checks the caller's right to each.</param>
internal sealed class DashboardMaps(ILoomReplica store)
{
    private const int MaxMaps = 200;
    private const int MaxSearchPages = 20;
    private const int MaxShapeRows = 1000;

    /// <summary>Lists the maps whose names start with <c>prefix</c>.</summary>
    public async Task<JsonObject> ListAsync(DashboardCall call)
    {
        KeyRange range = KeyRange.Prefix(call.Bytes("prefix"));

        // Whether a walk has reached its end tells how many keys there are, so only one who may read them gets it.
        int pages = await DashboardLists.MayReadAsync(call, range) ? MaxSearchPages : 0;
        (List<string> names, bool isComplete) = await MapSearch.FindAsync(store, range, pages, call.Token);
        List<MapKeys> visible = await names
            .Select(name => new MapKeys(name))
            .ToAsyncEnumerable()
            .Where((map, _) => DashboardLists.MayReadAsync(call, map.Records))
            .Take(MaxMaps + 1)
            .ToListAsync(call.Token);
        ILookup<string, SubscriptionReport> subscriptions = await SubscriptionsAsync(call);
        List<JsonNode> rows = [];
        foreach (MapKeys map in visible.Take(MaxMaps))
        {
            rows.Add(Row(await MapState.ReadAsync(call.Store, map, ReadConsistency.Local, call.Token), subscriptions));
        }

        return new()
        {
            ["rows"] = DashboardCall.List(rows),
            ["more"] = visible.Count > MaxMaps,
            ["complete"] = isComplete,
        };
    }

    /// <summary>Describes the map <c>name</c>, with its shape and its named updates.</summary>
    public async Task<JsonObject> ReadAsync(DashboardCall call)
    {
        byte[] name = call.Bytes("name");
        MapKeys map = MapKeys.IsName(name) ? new(name) : throw DashboardRefusal.Wrong("That is no name of a map.");
        MapState state = await MapState.ReadAsync(call.Store, map, ReadConsistency.Local, call.Token);
        if (!state.Exists)
        {
            throw new DashboardRefusal(StatusCodes.Status404NotFound, "This member has no such map.");
        }

        ShapeRow[] shape = MapShape.Read(state.Shape.Span) is { } read
            ? [.. ShapeRow.Of(read).Take(MaxShapeRows + 1)]
            : [];
        JsonObject row = Row(state, await SubscriptionsAsync(call));
        row["shape"] = DashboardCall.List(shape.Take(MaxShapeRows).Select(Row));
        row["more"] = shape.Length > MaxShapeRows;
        List<StoredUpdate> updates = await DashboardLists.MayReadAsync(call, map.Updates)
            ? await UpdateSurvey.ReadAsync(call.Store, map, ReadConsistency.Local, call.Token)
            : [];
        row["updates"] = DashboardCall.List(updates.Select(update => Row(update, store.Time.GetUtcNow())));
        return row;
    }

    private static JsonObject Row(MapState map, ILookup<string, SubscriptionReport> subscriptions) =>
        new()
        {
            ["name"] = DashboardCall.Base64(map.Keys.Name),
            ["prefix"] = DashboardCall.Base64(map.Keys.Records.Start),
            ["records"] = map.Records,
            ["hasShape"] = !map.Shape.IsEmpty,
            ["indexes"] = DashboardCall.List(map.Indexes.Select(index => Row(index, map.Indexes))),
            ["subscriptions"] = DashboardCall.List(subscriptions[KeyText.Of(map.Keys.Name) + "/"].Select(Row)),
        };

    /// <summary>Describes an index. Those that share a name, as during a deployment, go by their ids.</summary>
    private static JsonObject Row(StoredIndex index, IReadOnlyList<StoredIndex> all) =>
        new()
        {
            ["name"] = all.Count(other => other.Name == index.Name) > 1 ? index.Id : index.Name,
            ["state"] = MapState.StateOf(index),
            ["holds"] = index.Definition.ToString(),
            ["problem"] = index.Problem,
        };

    private static JsonObject Row(ShapeRow row) =>
        new()
        {
            ["part"] = row.Part,
            ["member"] = row.Member,
            ["type"] = row.Type,
        };

    private static JsonObject Row(StoredUpdate update, DateTimeOffset now) =>
        new()
        {
            ["name"] = update.Name,
            ["state"] = update.Describe(now),
            ["checked"] = update.State.Checked,
            ["total"] = update.State.Total,
            ["changed"] = update.State.Changed,
            ["savedAt"] = update.State.SavedAt.ToUnixTimeMilliseconds(),
            ["error"] = update.State.Error,
        };

    private static JsonObject Row(SubscriptionReport report) =>
        new()
        {
            ["name"] = report.Name[MapPrefixOf(report).Length..],
            ["state"] = report switch
            {
                { Error: not null } => "failing",
                { IsRunning: false } => "stopped",
                { IsCopying: true } => "copying",
                { LagSeconds: >= SubscriptionReport.LagsTooLong } => "behind",
                _ => "running",
            },
            ["lag"] = report.LagSeconds,
            ["error"] = report.Error,
        };

    private static string MapPrefixOf(SubscriptionReport report) => report.Name[..(report.Name.LastIndexOf('/') + 1)];

    private static KeyRange StateKeyOf(SubscriptionReport report) =>
        KeyRange.Single(KeyText.Bytes(SubscriptionKeys.Root + report.Name + SubscriptionKeys.StateSuffix));

    /// <summary>Returns the subscriptions that the caller may see, under the name of their map and a slash.</summary>
    private ValueTask<ILookup<string, SubscriptionReport>> SubscriptionsAsync(DashboardCall call) =>
        store
            .Subscriptions()
            .ToAsyncEnumerable()
            .Where((report, _) => DashboardLists.MayReadAsync(call, StateKeyOf(report)))
            .ToLookupAsync(MapPrefixOf, cancellationToken: call.Token);
}
