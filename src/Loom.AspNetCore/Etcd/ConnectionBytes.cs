namespace Loom.AspNetCore.Etcd;

/// <summary>
/// Counts how many bytes of a memory budget each connection holds. The budget's lock must be held for every member
/// except <see cref="Total"/>.
/// </summary>
internal sealed class ConnectionBytes
{
    private readonly Dictionary<string, long> held = [];
    private long total;

    public long Total => Volatile.Read(ref total);

    public long Of(string connection) => held.GetValueOrDefault(connection);

    /// <summary>
    /// Adds to the bytes of a connection, or releases bytes if the number is negative. A connection that holds none is
    /// forgotten.
    /// </summary>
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
