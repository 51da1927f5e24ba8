namespace Loom.TestSupport;

internal static class MapVersions
{
    /// <summary>Gives a map a version, and one function that reads all older ones from their bytes.</summary>
    public static void SetVersion<TKey, TValue>(
        this LoomMap<TKey, TValue> map,
        int version,
        Func<int, ReadOnlyMemory<byte>, TValue> upgrade
    )
        where TKey : notnull
    {
        map.SetVersion(version);
        foreach (int older in Enumerable.Range(1, version - 1))
        {
            map.ReadVersion(older, LoomSerializer.Json<byte[]>(), bytes => upgrade(older, bytes));
        }
    }
}
