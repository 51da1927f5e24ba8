using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Loom.Store.Replica;
using Loom.Store.State;

namespace Loom.Store.Inspection;

/// <summary>
/// Writes the lists of this replica's watches, leases, locks and slow queries as JSON, for the dashboard. They need no quorum. Each
/// list has a maximum size, and says <c>"more": true</c> if it was cut off.
/// </summary>
internal static class ReplicaLists
{
    private const int MostRows = 200;
    private const int MostLookedAt = 10_000;
    private const int KeysOfLease = 5;

    // Beyond this size, one more row with the longest keys still fits into a response of 1 MiB.
    private const int MostBytes = 400_000;

    /// <summary>
    /// Writes one row for each watched range, with its number of watches. The range with the most watches comes first.
    /// </summary>
    public static void WriteWatches(Utf8JsonWriter json, StoreReplica replica)
    {
        List<(KeyRange Range, bool IsLive)> watches = replica.Machine.Watches.Some(MostLookedAt);
        bool more = WriteRows(
            json,
            watches.GroupBy(watch => watch.Range).OrderByDescending(same => same.Count()),
            same =>
            {
                json.WriteBase64String("start", same.Key.Start.Span);
                json.WriteBase64String("end", same.Key.End.Span);
                json.WriteNumber("count", same.Count());
                json.WriteNumber("behind", same.Count(watch => !watch.IsLive));
            }
        );
        json.WriteBoolean("more", more || watches.Count == MostLookedAt);
    }

    /// <summary>Writes one row for each lease, in the order in which they expire.</summary>
    public static void WriteLeases(Utf8JsonWriter json, StoreReplica replica)
    {
        long now = replica.ClusterTime;
        AllLeases all = replica.Machine.ReadLeases(static (leases, _) => leases.All());
        bool more = WriteRows(json, all.InOrder, lease =>
        {
            ImmutableSortedSet<ReadOnlyMemory<byte>> keys = KeysOf(replica, lease);
            json.WriteString("id", Hex(lease.Id));
            json.WriteNumber("granted", lease.GrantedSeconds);
            json.WriteNumber("remaining", lease.RemainingSeconds(now));
            json.WriteString("owner", lease.Owner);
            json.WriteNumber("keyCount", keys.Count);
            json.WriteStartArray("keys");
            foreach (ReadOnlyMemory<byte> key in keys.Take(KeysOfLease))
            {
                json.WriteBase64StringValue(key.Span);
            }

            json.WriteEndArray();
        });
        json.WriteBoolean("more", more);
    }

    /// <summary>
    /// Writes the names of locks and elections. It finds them by their claims, each of which is the key
    /// <c>NAME/hex(lease)</c> attached to that lease.
    /// </summary>
    public static void WriteLocks(Utf8JsonWriter json, StoreReplica replica)
    {
        AllLeases all = replica.Machine.ReadLeases(static (leases, _) => leases.All());
        HashSet<KeyRange> names = [];
        int lookedAt = 0;
        foreach (Lease lease in all.InOrder.TakeWhile(_ => lookedAt++ < MostLookedAt))
        {
            byte[] ending = Encoding.ASCII.GetBytes("/" + Hex(lease.Id));

            // Limit the keys of each lease, so that a lease with very many keys does not crowd out the others.
            foreach (ReadOnlyMemory<byte> key in KeysOf(replica, lease).Take(MostRows))
            {
                if (key.Span.EndsWith(ending))
                {
                    names.Add(KeyRange.Single(key[..^ending.Length]));
                }
            }
        }

        bool more = WriteRows(json, names, name => json.WriteBase64String("name", name.Start.Span));
        json.WriteBoolean("more", more || all.Count > MostLookedAt);
    }

    /// <summary>Writes one row for each form of a slow query. The one that has run last comes first.</summary>
    public static void WriteSlowQueries(Utf8JsonWriter json, StoreReplica replica)
    {
        bool more = WriteRows(json, replica.SlowQueries.List().OrderByDescending(seen => seen.SeenAt), seen =>
        {
            json.WriteBase64String("map", Encoding.UTF8.GetBytes(seen.Map));
            json.WriteString("form", seen.Last.Form);
            json.WriteString("index", seen.Last.Index);
            json.WriteNumber("read", seen.Last.RecordsRead);
            json.WriteNumber("used", seen.Last.RecordsUsed);
            json.WriteString("advice", seen.Last.Advice);
            json.WriteNumber("runs", seen.Runs);
            json.WriteNumber("seenAt", seen.SeenAt.ToUnixTimeMilliseconds());
        });
        json.WriteBoolean("more", more);
    }

    /// <summary>Returns the keys of one lease. The applier's lock is so held for only one lease at a time.</summary>
    private static ImmutableSortedSet<ReadOnlyMemory<byte>> KeysOf(StoreReplica replica, Lease lease) =>
        replica.Machine.ReadLeases((leases, _) => leases.KeysOf(lease.Id));

    /// <summary>Formats a lease id in hexadecimal as Go does, which is how it appears in the key of a claim.</summary>
    private static string Hex(long id) =>
        (id < 0 ? "-" : "") + unchecked((ulong)(id < 0 ? -id : id)).ToString("x", CultureInfo.InvariantCulture);

    /// <summary>
    /// Writes the array "rows", up to the limits of count and size. Returns true if rows were left out.
    /// </summary>
    private static bool WriteRows<T>(Utf8JsonWriter json, IEnumerable<T> rows, Action<T> write)
    {
        bool more = false;
        int written = 0;
        json.WriteStartArray("rows");
        foreach (T row in rows)
        {
            if (written++ == MostRows || json.BytesCommitted + json.BytesPending > MostBytes)
            {
                more = true;
                break;
            }

            json.WriteStartObject();
            write(row);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        return more;
    }
}
