using System.Security.Cryptography.X509Certificates;

namespace Loom.Raft.Transport;

/// <summary>
/// Accepts the connections of observers, which are not in any configuration. It is called on the thread that performs
/// each handshake.
/// </summary>
internal interface IObserverGate
{
    /// <summary>Decides whether an observer may connect, and returns the response to its hello.</summary>
    /// <param name="theirs">The caller's hello.</param>
    /// <param name="certificate">The caller's certificate, or null if the port asks for none.</param>
    HelloResponse Admit(PeerHello theirs, X509Certificate2? certificate);

    /// <summary>
    /// Takes over an admitted observer's connection and its socket in order to feed that observer, and returns at once.
    /// If it returns false, the caller still owns them.
    /// </summary>
    bool TryServe(ChannelWire wire, PeerHello theirs);

    /// <summary>Responds to one RPC request of an observer, on the caller's thread.</summary>
    void Respond(BulkConnection connection);
}
