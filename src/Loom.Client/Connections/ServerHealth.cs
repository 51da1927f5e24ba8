namespace Loom.Client.Connections;

/// <summary>What a client knows of its server, from the worst to the best.</summary>
internal enum ServerHealth
{
    /// <summary>A ping has failed, or another cluster has taken the address. This does not change any more.</summary>
    Broken,

    /// <summary>No byte comes, although a ping is under way. The server may be frozen.</summary>
    Silent,

    /// <summary>It responds, but has no data or no leader, its writes are stuck, or it is stopping. It may still serve local reads.</summary>
    Unready,

    /// <summary>It says that it is ready, but a call has run out of time there.</summary>
    Slow,

    Ready,
}
