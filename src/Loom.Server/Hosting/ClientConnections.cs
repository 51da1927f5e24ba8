using System.Net;
using Loom.AspNetCore.Errors;
using Loom.Platform;
using Loom.Platform.Tls;
using Microsoft.AspNetCore.Connections;

namespace Loom.Server.Hosting;

/// <summary>
/// Limits the connections of clients across all listening addresses, so that the process does not run out of file
/// descriptors and no machine gets all of them.
/// </summary>
/// <remarks>
/// <para>One machine may hold <see cref="ShareOfFree"/> times as many connections as are still free. Alone it gets
/// three quarters of all, and two machines get three sevenths each. So there is always room for a machine that has
/// none.</para>
/// <para>Connections that have not finished their handshake (the first bytes, or that of TLS) have a limit of their
/// own, which <see cref="UnfinishedHandshakes{T}"/> keeps.</para>
/// </remarks>
internal sealed class ClientConnections(ConnectionBudget budget, ILogger log)
{
    public const int MaxUnfinished = 1024;
    private const int ShareOfFree = 3;
    private const int MaxSpares = 128;

    private readonly Lock gate = new();
    private readonly Dictionary<IPAddress, int> held = [];
    private readonly UnfinishedHandshakes<ConnectionContext> unfinished = new(MaxUnfinished);
    private readonly LogThrottle line = LogThrottle.EveryTenSeconds();
    private int open;

    public int Open => Volatile.Read(ref open);

    public int Unfinished => unfinished.Count;

    /// <summary>The places for probes. Their descriptors take at most half of the reserve that the budget keeps.</summary>
    public SpareConnections Spares
    {
        get
        {
            lock (gate)
            {
                return field ??= new(Math.Clamp(budget.Places(open, Environment.TickCount64) / 32, 1, MaxSpares));
            }
        }
    }

    /// <summary>Returns whether more than half of the places are free. Until then, no machine has used up its share.</summary>
    public bool IsHalfFree()
    {
        lock (gate)
        {
            return open < budget.Places(open, Environment.TickCount64) / 2;
        }
    }

    /// <summary>
    /// Counts a client connection that was just accepted from this address, if the limits on connections allow one
    /// more.
    /// </summary>
    /// <returns>False if there is no slot for its machine. The caller must then close the connection.</returns>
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
                "Refused a client at {Address}, which holds {Held} of {Open} connections. There is room for {Most}: raise the limit of open files (LimitNOFILE= in a unit of systemd, ulimit -n in a shell), or the memory if it has less than 128 KiB for each",
                from,
                own,
                Open,
                most
            );
        }

        return false;
    }

    /// <summary>
    /// Stops counting a client connection from this address towards the limits, because it has been closed.
    /// </summary>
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

    /// <summary>
    /// Notes that a client connection has started its handshake (TLS, or its first bytes). Unfinished handshakes are
    /// limited, so this may close another connection that has not finished its own.
    /// </summary>
    public void Begin(ConnectionContext connection)
    {
        // A spare connection has a limit of its own, and holds no slot that it could give to another.
        if (SpareConnections.Includes(connection))
        {
            return;
        }

        connection.Features.Set(
            unfinished.Add(
                connection,
                (connection.RemoteEndPoint as IPEndPoint)?.Address,
                out ConnectionContext? evicted
            )
        );
        Close(evicted);
    }

    /// <summary>
    /// Stops counting a client connection towards the limit on unfinished handshakes, because it has finished its
    /// handshake or has been closed.
    /// </summary>
    /// <returns>False if the connection was already finished, or was evicted.</returns>
    public bool Finish(ConnectionContext connection) =>
        connection.Features.Get<LinkedListNode<UnfinishedHandshakes<ConnectionContext>.Entry>>() is { } node
        && unfinished.Remove(node);

    /// <summary>
    /// Closes the oldest connection of a machine whose handshake is unfinished, to make room for that machine's next
    /// one. Returns whether there was such a connection.
    /// </summary>
    private bool TryReplace(IPAddress network)
    {
        ConnectionContext? oldest = unfinished.Evict(network);
        Close(oldest);
        return oldest is not null;
    }

    private static void Close(ConnectionContext? evicted) =>
        evicted?.Abort(new ConnectionAbortedException("too many connections have not said what they want"));
}
