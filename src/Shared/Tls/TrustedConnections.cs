using System.Collections.Concurrent;
// Loom.Server compiles this file, too, and has the namespace already.
#pragma warning disable IDE0005
using Microsoft.Extensions.Logging;
#pragma warning restore IDE0005

namespace Loom.Shared;

/// <summary>
/// The open connections of one port whose other side was trusted by its CA file. Loom reads no lists of revoked
/// certificates, so taking a CA out of that file is the only revocation. It ends those connections within two seconds.
/// </summary>
/// <remarks>A timer runs only while there are connections. Their number is bounded by the port.</remarks>
internal sealed class TrustedConnections(Func<TlsMaterial> current, ILogger log)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly ConcurrentDictionary<Connection, bool> open = new();
    private int isRunning;

    /// <summary>Dispose of the result when the connection has ended. Null: no CA file vouched for it.</summary>
    /// <param name="check">Of a handshake that has succeeded.</param>
    /// <param name="close">Ends the connection, from any thread. It must not throw.</param>
    public IDisposable? Add(TlsCheck check, Action close)
    {
        if (!check.DependsOnAuthorities)
        {
            return null;
        }

        Connection connection = new(this, check, close);
        open[connection] = true;
        if (Interlocked.Exchange(ref isRunning, 1) == 0)
        {
            // It ends by itself after the last connection, and must not keep the context of the first one.
            _ = ThreadPool.UnsafeQueueUserWorkItem(static self => _ = self.RunAsync(), this, preferLocal: false);
        }

        return connection;
    }

    private async Task RunAsync()
    {
        do
        {
            while (!open.IsEmpty)
            {
                await Task.Delay(Interval).ConfigureAwait(false);
                CloseUntrusted();
            }

            _ = Interlocked.Exchange(ref isRunning, 0);
        } while (!open.IsEmpty && Interlocked.Exchange(ref isRunning, 1) == 0);
    }

    private void CloseUntrusted()
    {
        if (open.IsEmpty || current().Authorities is not { } authorities)
        {
            return;
        }

        int closed = 0;
        foreach ((Connection connection, _) in open)
        {
            if (!connection.Check.IsStillTrusted(authorities) && open.TryRemove(connection, out _))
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
        public TlsCheck Check => check;

        public void Close() => close();

        public void Dispose() => owner.open.TryRemove(this, out _);
    }
}
