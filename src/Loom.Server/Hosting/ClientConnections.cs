using System.Net;
using Loom.AspNetCore.Errors;
using Loom.Platform.Tls;
using Loom.Raft.Platform;
using Microsoft.AspNetCore.Connections;

namespace Loom.Server.Hosting;

/// <summary>
/// The connections of clients on all listening addresses. There are no more than the process has file descriptors for,
/// and no machine gets all of them. Those that have not finished their beginning (the first bytes, or the TLS
/// handshake) have a bound of their own: <see cref="UnfinishedHandshakes{T}"/>.
/// </summary>
/// <remarks>
/// One machine may hold <see cref="ShareOfFree"/> times as many connections as are still free: alone it gets three
/// quarters of all, two machines get three sevenths each, and there is always a place for a machine that has none.
/// </remarks>
internal sealed class ClientConnections(ConnectionBudget budget, ILogger log)
{
    public const int MaxUnfinished = 1024;
    private const int ShareOfFree = 3;

    private readonly Lock gate = new();
    private readonly Dictionary<IPAddress, int> held = [];
    private readonly UnfinishedHandshakes<ConnectionContext> unfinished = new(MaxUnfinished);
    private readonly LogThrottle line = LogThrottle.EveryTenSeconds();
    private int open;

    public int Open => Volatile.Read(ref open);

    public int Unfinished => unfinished.Count;

    /// <summary>
    /// Takes a place for a connection that was accepted. False: there is none for its machine, and it has to be closed.
    /// </summary>
    public bool TryEnter(IPAddress? from)
    {
        IPAddress network = UnfinishedHandshakes<ConnectionContext>.NetworkOf(from);
        int most,
            own;
        lock (gate)
        {
            most = budget.Places(open, Environment.TickCount64);
            own = held.GetValueOrDefault(network);
            if (own < ShareOfFree * ((long)most - open) || (open < most && TryReplace(network)))
            {
                held[network] = own + 1;
                open++;
                return true;
            }
        }

        if (line.TryTake())
        {
            log.LogWarning(
                NodeEvents.TooManyConnections,
                "Refused a client at {Address}, which holds {Held} of {Open} connections. There is room for {Most}: raise the limit of open files (LimitNOFILE= in a unit of systemd, ulimit -n in a shell)",
                from,
                own,
                Open,
                most
            );
        }

        return false;
    }

    /// <summary>Gives back the place of a connection that is closed.</summary>
    public void Leave(IPAddress? from)
    {
        IPAddress network = UnfinishedHandshakes<ConnectionContext>.NetworkOf(from);
        lock (gate)
        {
            open--;
            if (--held[network] == 0)
            {
                held.Remove(network);
            }
        }
    }

    /// <summary>A connection begins; one that has not finished its beginning may have to go for it.</summary>
    public void Begin(ConnectionContext connection)
    {
        connection.Features.Set(
            unfinished.Add(
                connection,
                (connection.RemoteEndPoint as IPEndPoint)?.Address,
                out ConnectionContext? evicted
            )
        );
        Close(evicted);
    }

    /// <summary>Its beginning is done, or it is gone. False: it was finished before, or had to go.</summary>
    public bool Finish(ConnectionContext connection) =>
        unfinished.Remove(connection.Features.Get<LinkedListNode<UnfinishedHandshakes<ConnectionContext>.Entry>>()!);

    /// <summary>The oldest silent connection of a machine makes place for its next one.</summary>
    private bool TryReplace(IPAddress network)
    {
        ConnectionContext? oldest = unfinished.Evict(network);
        Close(oldest);
        return oldest is not null;
    }

    private static void Close(ConnectionContext? evicted) =>
        evicted?.Abort(new ConnectionAbortedException("too many connections have not said what they want"));
}
