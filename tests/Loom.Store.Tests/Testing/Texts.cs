using System.Text;

namespace Loom.Store.Tests.Testing;

/// <summary>Keys and values as text, and the limit of waits for what happens on other threads.</summary>
internal static class Texts
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public static Task<Revision> WriteAsync(this ILoomReplica store, string key, string value, long lease = 0) =>
        store.PutAsync(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value), new LeaseId(lease));

    public static Task<Revision> WriteAsync(this FencedStore store, string key, string value) =>
        store.PutAsync(Encoding.UTF8.GetBytes(key), Encoding.UTF8.GetBytes(value));

    public static string? Read(this ILoomReplica store, string key) =>
        store.Get(Encoding.UTF8.GetBytes(key)) is { } pair ? Encoding.UTF8.GetString(pair.Value.Span) : null;

    /// <summary>Writes a key under a new lease that no holder renews, and returns the lease.</summary>
    public static async Task<long> LeaseAsync(this ILoomReplica store, string key, TimeSpan timeToLive)
    {
        LeaseGrant lease = await store.Leases.GrantAsync(timeToLive);
        await store.WriteAsync(key, "here", lease.Id.Number);
        return lease.Id.Number;
    }

    /// <summary>How many hold the lock of a name, or wait for it.</summary>
    public static long Claims(this ILoomReplica store, string name) =>
        store.Range(new RangeQuery(KeyRange.Prefix(name + "/"))).TotalCount;
}
