using Microsoft.Extensions.Logging;

namespace Loom.Platform.Tls;

/// <summary>
/// The open connections of one port whose other side was trusted by its CA file. Loom reads no lists of revoked
/// certificates, so taking a CA out of that file is the only revocation. It ends those connections within two seconds.
/// </summary>
/// <remarks>Its thread runs only while there are connections. Their number is bounded by the port.</remarks>
internal sealed class TrustedConnections(Func<TlsMaterial> current, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly object gate = new();
    private readonly LinkedList<Connection> open = [];
    private bool isRunning;

    /// <summary>Dispose of the result when the connection has ended. Null: no CA file vouched for it.</summary>
    /// <param name="check">Of a handshake that has succeeded.</param>
    /// <param name="close">Ends the connection, from any thread. It must not throw.</param>
    /// <param name="startThread">Runs the checks on a thread of the port's own. They end after the last connection.</param>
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

    /// <summary>The connections that are open then. None: the thread must end.</summary>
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
