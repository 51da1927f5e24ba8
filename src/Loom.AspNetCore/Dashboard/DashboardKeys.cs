using System.Text.Json.Nodes;
using Loom.AspNetCore.Records;

namespace Loom.AspNetCore.Dashboard;

/// <summary>
/// Serves the dashboard's key browser. All reads are local and use the caller's view of the store, which checks the
/// rights.
/// </summary>
internal static class DashboardKeys
{
    public const int MostValueBytes = 256 * 1024;
    public const int Rows = 50;

    private const int PreviewBytes = 120;

    /// <summary>
    /// Returns one page of the keys that start with <c>prefix</c>, or of the range from there to <c>end</c>. The page
    /// starts at <c>from</c>. Under a prefix, keys that are equal up to the next '/' become one row, a folder. The
    /// records of a map are not grouped into folders.
    /// </summary>
    public static JsonObject List(DashboardCall call)
    {
        byte[] prefix = call.Bytes("prefix");
        byte[] end = call.Bytes("end");
        byte[] from = call.Bytes("from");
        KeyRange all = end.Length > 0 ? new KeyRange(prefix, end) : DashboardRecords.Search(call.Store, prefix);
        bool hasFolders = end.Length == 0 && MapSearch.OfRecord(prefix) is null;
        long total = Count(call.Store, all);
        KeyRange? rest = from.AsSpan().SequenceCompareTo(all.Start.Span) > 0 ? Rest(all, from) : all;
        List<JsonNode> rows = [];
        while (rest is { } range && First(call.Store, range) is { } first)
        {
            if (rows.Count == Rows)
            {
                return Page(rows, total, first.Key);
            }

            int slash = hasFolders ? first.Key.Span[prefix.Length..].IndexOf((byte)'/') : -1;
            if (slash < 0)
            {
                rows.Add(Row(call.Store.Get(first.Key) ?? first));
                rest = Rest(all, (byte[])[.. first.Key.Span, 0]);
                continue;
            }

            KeyRange folder = KeyRange.Prefix(first.Key[..(prefix.Length + slash + 1)]);
            rows.Add(
                new JsonObject { ["key"] = DashboardCall.Base64(folder.Start), ["count"] = Count(call.Store, folder) }
            );
            rest = Rest(all, folder.End);
        }

        return Page(rows, total, null);
    }

    /// <summary>
    /// Returns a key's value at <c>revision</c>, or its current value. A value is cut at 256 KiB, and <c>size</c> has
    /// its full length.
    /// </summary>
    public static JsonObject Value(DashboardCall call) =>
        At(call.Store, call.Bytes("key"), call.Number("revision")) is { } pair
            ? Row(pair, MostValueBytes)
            : throw new DashboardRefusal(StatusCodes.Status404NotFound, "The key does not exist at this revision.");

    public static KeyValue? At(ILoomReplica store, ReadOnlyMemory<byte> key, long revision) =>
        store.Range(new RangeQuery(KeyRange.Single(key)) { Revision = new Revision(revision) }).KeyValues
            is [KeyValue pair]
            ? pair
            : null;

    public static JsonObject Row(KeyValue pair, int valueBytes = PreviewBytes)
    {
        JsonObject row = new()
        {
            ["key"] = DashboardCall.Base64(pair.Key),
            ["value"] = DashboardCall.Base64(pair.Value[..Math.Min(pair.Value.Length, valueBytes)]),
            ["size"] = pair.Value.Length,
            ["revision"] = pair.ModRevision.Number,
            ["created"] = pair.CreateRevision.Number,
            ["version"] = pair.Version,
            ["leased"] = pair.Lease != LeaseId.None,
        };
        return DashboardRecords.Describe(row, pair, valueBytes);
    }

    public static long Count(ILoomReplica store, KeyRange range) =>
        store.Range(new RangeQuery(range) { CountOnly = true }).TotalCount;

    public static KeyValue? First(ILoomReplica store, KeyRange range) =>
        store.Range(new RangeQuery(range) { Limit = 1, KeysOnly = true }).KeyValues is [KeyValue pair] ? pair : null;

    /// <summary>
    /// Returns the keys of the range <paramref name="all"/> from the key <paramref name="from"/> on, or null if that
    /// key is at or beyond its end. An end of one zero byte means that the range has no end.
    /// </summary>
    private static KeyRange? Rest(KeyRange all, ReadOnlyMemory<byte> from) =>
        all.End.Span is [0] || from.Span.SequenceCompareTo(all.End.Span) < 0 ? all with { Start = from } : null;

    public static JsonObject Page(List<JsonNode> rows, long total, ReadOnlyMemory<byte>? next) =>
        new()
        {
            ["rows"] = DashboardCall.List(rows),
            ["total"] = total,
            ["next"] = next is { IsEmpty: false } key ? DashboardCall.Base64(key) : null,
        };
}
