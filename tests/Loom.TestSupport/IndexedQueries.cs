using NUnit.Framework;

namespace Loom.TestSupport;

/// <summary>A query has the same answer without its index. So a test of an index must also check that it was used.</summary>
internal static class IndexedQueries
{
    /// <summary>Runs a query, and fails unless the index with this name serves it.</summary>
    public static async Task<List<T>> ListThroughAsync<T>(this LoomQuery<T> query, string index)
    {
        Assert.That((await query.ExplainAsync()).IndexName, Is.EqualTo(index), "the index that serves the query");
        return await query.ToListAsync();
    }

    /// <summary>Returns the keys that a query finds, and fails unless the index with this name serves it.</summary>
    public static Task<List<TKey>> KeysThroughAsync<TKey, TValue>(this LoomQuery<TKey, TValue> query, string index) =>
        query.Select((key, _) => key).ListThroughAsync(index);
}
