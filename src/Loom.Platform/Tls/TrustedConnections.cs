using Microsoft.Extensions.Logging;

namespace Loom.Platform.Tls;

/// <summary>
/// Tracks the open connections of one port that were accepted because of its CA file, and closes them within two
/// seconds if their CA is removed from that file. Loom reads no revocation lists, so this is the only way to revoke a
/// certificate.
/// </summary>
/// <remarks>The checking thread runs only while there are connections. The port bounds their number.</remarks>
internal sealed class TrustedConnections(Func<TlsMaterial> current, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly object gate = new();
    private readonly LinkedList<Connection> open = [];
    private bool isRunning;

    /// <summary>Starts to track a connection.</summary>
    /// <param name="check">The check of the connection's handshake, which has succeeded.</param>
    /// <param name="close">Closes the connection. It is called from any thread, and must not throw.</param>
    /// <param name="startThread">Runs the periodic checks on a thread of the port. They end after the last
    /// connection.</param>
    /// <returns>A registration to dispose of when the connection has ended, or null if no CA file was
    /// involved.</returns>
    public IDisposable? Add(TlsCheck check, Action close, Action<Action> startThread)
    {
        if (!check.DependsOnAuthorities)
        {
            return null;
        }

        Connection connection = new(this, check, close);
        lock (gate)
        {
            open.AddLast(connection.Node);
            if (!isRunning)
            {
                startThread(Run);
                isRunning = true;
            }
        }

        return connection;
    }

    private void Run()
    {
        while (WaitForNextCheck() is { Length: > 0 } connections)
        {
            CloseUntrusted(connections);
        }
    }

    /// <summary>
    /// Waits until the next check of the certificates is due, and returns the connections that are open then. If there
    /// are none, the checking thread must end.
    /// </summary>
    private Connection[] WaitForNextCheck()
    {
        lock (gate)
        {
            _ = Monitor.Wait(gate, Interval);
            isRunning = open.Count > 0;
            return [.. open];
        }
    }

    private bool Remove(Connection connection)
    {
        lock (gate)
        {
            bool isOpen = connection.Node.List is not null;
            if (isOpen)
            {
                open.Remove(connection.Node);
            }

            return isOpen;
        }
    }

    private void CloseUntrusted(Connection[] connections)
    {
        if (current().Authorities is not { } authorities)
        {
            return;
        }

        int closed = 0;
        foreach (Connection connection in connections)
        {
            if (!connection.Check.IsStillTrusted(authorities) && Remove(connection))
            {
                connection.Close();
                closed++;
            }
        }

        if (closed > 0)
        {
            log.LogWarning(
                TlsEvents.TrustWithdrawn,
                "Closed {Count} connections, because the CA of their certificates is no longer in the CA file",
                closed
            );
        }
    }

    private sealed class Connection(TrustedConnections owner, TlsCheck check, Action close) : IDisposable
    {
        public LinkedListNode<Connection> Node => field ??= new(this);

        public TlsCheck Check => check;

        public void Close() => close();

        public void Dispose() => owner.Remove(this);
    }
}
