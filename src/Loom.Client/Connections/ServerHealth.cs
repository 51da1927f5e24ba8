namespace Loom.Client.Connections;

/// <summary>The health of a server as the client sees it, ordered from the worst to the best.</summary>
internal enum ServerHealth
{
    /// <summary>
    /// A ping has failed, or another cluster has taken the address. This state is final for the connection.
    /// </summary>
    Broken,

    /// <summary>
    /// The server sends no bytes, although the client waits for the response to a ping. The server may be frozen.
    /// </summary>
    Silent,

    /// <summary>
    /// The server responds, but has no data or no leader, its writes are stuck, or it is stopping. It may still serve
    /// local reads.
    /// </summary>
    Unready,

    /// <summary>The server says that it is ready, but a call has timed out there.</summary>
    Slow,

    Ready,
}
