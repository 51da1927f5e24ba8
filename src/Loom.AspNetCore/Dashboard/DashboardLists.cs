using System.Text.Json.Nodes;
using Loom.Core.Model;
using Loom.Raft;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Lists watches, slow queries, leases, locks and events for the dashboard. Members answer these internal requests without checking a
/// user, so this class checks the caller's right to see each row.
/// </summary>
internal sealed class DashboardLists(ILoomReplica store)
{
    private const int Claims = 10;
    private const int MostEvents = 1000;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(5);

    /// <summary>Returns the watches of all members, as far as the caller may read their ranges.</summary>
    public Task<JsonObject> WatchesAsync(DashboardCall call) =>
        AskAllAsync("loom.page.watches", row => new KeyRange(Bytes(row["start"]), Bytes(row["end"])), Timeout, call);

    /// <summary>Returns the slow queries that the members know, of the maps whose records the caller may read.</summary>
    /// <remarks>The views of maps wait for this call, so a member that hangs gets little time.</remarks>
    public Task<JsonObject> SlowQueriesAsync(DashboardCall call) =>
        AskAllAsync("loom.page.slow-queries", row => new MapKeys(Bytes(row["map"])).Records, Timeout / 5, call);

    /// <summary>Joins the rows of all members, and leaves out each whose keys the caller may not read.</summary>
    private async Task<JsonObject> AskAllAsync(
        string topic,
        Func<JsonObject, KeyRange> keysOf,
        TimeSpan timeout,
        DashboardCall call
    )
    {
        IReadOnlyList<MemberResponse> responses = await store.Cluster.Rpc.CallAllAsync(
            topic,
            default,
            timeout,
            call.Token
        );
        _ = await DashboardCall.IsRootAsync(call.Store, call.Token);
        List<JsonNode> rows = [];
        List<JsonNode> silent = [];
        bool more = false;
        foreach (MemberResponse response in responses)
        {
            if (DashboardFrames.Parse(response) is not { } list)
            {
                silent.Add(response.Member.Name);
                continue;
            }

            more |= (bool?)list["more"] == true;
            foreach (JsonObject row in RowsOf(list))
            {
                if (await MayReadAsync(call, keysOf(row)))
                {
                    row["member"] = response.Member.Name;
                    rows.Add(row);
                }
            }
        }

        return new JsonObject
        {
            ["rows"] = DashboardCall.List(rows),
            ["more"] = more,
            ["silent"] = DashboardCall.List(silent),
        };
    }

    /// <summary>
    /// Returns the leases that the caller may see. A user other than root sees a lease only if it has a key that the
    /// user may read, and sees neither its other keys nor its owner.
    /// </summary>
    public async Task<JsonObject> LeasesAsync(DashboardCall call)
    {
        JsonObject list = await AskHereAsync("loom.page.leases", call);
        if (await DashboardCall.IsRootAsync(call.Store, call.Token))
        {
            return list;
        }

        List<JsonNode> rows = [];
        foreach (JsonObject lease in RowsOf(list))
        {
            List<JsonNode> keys = [];
            foreach (JsonNode? key in lease["keys"]!.AsArray())
            {
                if (await MayReadAsync(call, KeyRange.Single(Bytes(key))))
                {
                    keys.Add(key!.DeepClone());
                }
            }

            if (keys.Count > 0)
            {
                lease["keys"] = DashboardCall.List(keys);
                lease["keyCount"] = keys.Count;
                lease["owner"] = null;
                rows.Add(lease);
            }
        }

        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = (bool?)list["more"] };
    }

    /// <summary>
    /// Returns each lock or election that the caller may read, with its holder, the number of waiters, and the keys of
    /// the first waiters. The holder is the one with the oldest key.
    /// </summary>
    public async Task<JsonObject> LocksAsync(DashboardCall call)
    {
        JsonObject list = await AskHereAsync("loom.page.locks", call);
        List<JsonNode> rows = [];
        foreach (JsonObject row in RowsOf(list))
        {
            call.Token.ThrowIfCancellationRequested();
            KeyRange queue = KeyRange.Prefix((byte[])[.. Bytes(row["name"]), (byte)'/']);
            RangeQuery oldest = new(queue)
            {
                KeysOnly = true,
                Limit = Claims,
                SortTarget = SortTarget.Create,
                SortOrder = SortOrder.Ascend,
            };
            if (
                await MayReadAsync(call, queue)
                && call.Store.Range(oldest) is { KeyValues: [KeyValue holder, ..] } claims
            )
            {
                row["holder"] = DashboardKeys.Row(call.Store.Get(holder.Key) ?? holder);
                row["waiting"] = claims.TotalCount - 1;
                row["next"] = DashboardCall.List(
                    claims.KeyValues.Skip(1).Select(claim => (JsonNode)DashboardCall.Base64(claim.Key))
                );
                rows.Add(row);
            }
        }

        return new JsonObject { ["rows"] = DashboardCall.List(rows), ["more"] = (bool?)list["more"] };
    }

    /// <summary>
    /// Returns the newest events of the last day. Only root may see them, because they may name users and keys.
    /// </summary>
    public async Task<JsonObject> EventsAsync(DashboardCall call)
    {
        await call.Store.Auth.RequireRootAsync(call.Token);
        IReadOnlyList<LoomEvent> events = await store.Diagnostics.GetEventsAsync(
            DateTimeOffset.UtcNow.AddDays(-1),
            call.Token
        );
        int most = call.Number("limit") is > 0 and < MostEvents and long limit ? (int)limit : MostEvents;
        return new JsonObject
        {
            ["rows"] = DashboardCall.List(
                events
                    .Reverse()
                    .Take(most)
                    .Select(one => new JsonObject
                    {
                        ["time"] = one.Time.ToUnixTimeMilliseconds(),
                        ["member"] = one.Member,
                        ["level"] = (int)one.Level,
                        ["name"] = one.Name,
                        ["text"] = one.Text,
                    })
            ),
            ["more"] = events.Count > most,
        };
    }

    private static byte[] Bytes(JsonNode? base64) => Convert.FromBase64String((string?)base64 ?? "");

    /// <summary>
    /// Removes the items from the array <c>rows</c> of a JSON object and returns them, so that they can be added to
    /// another JSON document.
    /// </summary>
    private static JsonObject[] RowsOf(JsonObject list)
    {
        JsonArray rows = list["rows"] as JsonArray ?? [];
        JsonObject[] taken = [.. rows.OfType<JsonObject>()];
        rows.Clear();
        return taken;
    }

    /// <summary>
    /// Returns whether the caller may read a range. It uses the store's own permission check, and reads no key.
    /// </summary>
    public static async ValueTask<bool> MayReadAsync(DashboardCall call, KeyRange range)
    {
        LoomWatchStream validator = call.Store.OpenWatches();
        await using (validator)
        {
            try
            {
                validator.RequirePermission(range);
                return true;
            }
            catch (LoomException refused) when (refused.Code == LoomErrorCode.PermissionDenied)
            {
                return false;
            }
        }
    }

    private async Task<JsonObject> AskHereAsync(string topic, DashboardCall call)
    {
        // This throws on a member that has no data, and so knows no users yet.
        _ = await DashboardCall.IsRootAsync(call.Store, call.Token);
        MemberResponse response = await store.Cluster.Rpc.CallAsync(
            store.Status.Raft.MemberId,
            topic,
            default,
            6 * Timeout,
            call.Token
        );
        return DashboardFrames.Parse(response)
            ?? throw new DashboardRefusal(StatusCodes.Status503ServiceUnavailable, $"{response.Problem} Try again.");
    }
}
