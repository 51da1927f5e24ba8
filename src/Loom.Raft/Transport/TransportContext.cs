using Loom.Platform.Tls;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Transport;

/// <summary>
/// The settings and services that all parts of the transport share. <paramref name="Tls"/> has the files for https peer
/// URLs, and is null if this member has no certificate. <paramref name="TrustedNetwork"/> allows a port that admits any
/// caller.
/// </summary>
internal sealed record TransportContext(
    ChannelSettings Settings,
    IPeerGate Gate,
    IPeerEvents Events,
    Func<long> Now,
    MemberDates Dates,
    ILogger Log,
    TlsFiles? Tls = null,
    bool TrustedNetwork = false
)
{
    /// <summary>
    /// The stack size of a transport thread. It is small because there are four threads for each peer. Their deepest
    /// work is a step of the loop, or a TLS handshake with its chain of certificates.
    /// </summary>
    private const int StackBytes = 1024 * 1024;

    /// <summary>
    /// Creates a background thread whose exception is reported to the transport's owner, and does not end the process.
    /// </summary>
    public Thread NewThread(string name, Action run) =>
        new(
            () =>
            {
                try
                {
                    run();
                }
                catch (Exception e)
                {
                    Events.Failed(e);
                }
            },
            StackBytes
        )
        {
            IsBackground = true,
            Name = name,
        };
}
