namespace Loom.AspNetCore.Etcd;

/// <summary>The bytes of a budget that each connection holds. The budget's lock guards all but <see cref="Total"/>.</summary>
internal sealed class ConnectionBytes
{
    private readonly Dictionary<string, long> held = [];
    private long total;

    public long Total => Volatile.Read(ref total);

    public long Of(string connection) => held.GetValueOrDefault(connection);

    /// <summary>A negative number gives bytes back. A connection that holds none is forgotten.</summary>
    public void Add(string connection, long bytes)
    {
        total += bytes;
        held[connection] = Of(connection) + bytes;
        if (held[connection] == 0)
        {
            _ = held.Remove(connection);
        }
    }
}
