using System.Security.Cryptography.X509Certificates;

namespace Loom.Raft.Transport;

/// <summary>Takes the connections of observers, which are in no configuration. Called on the threads of handshakes.</summary>
internal interface IObserverGate
{
    /// <param name="theirs">What the caller says.</param>
    /// <param name="certificate">What it has shown; null: the port asks for none.</param>
    HelloResponse Admit(PeerHello theirs, X509Certificate2? certificate);

    /// <summary>Takes over the wire and its socket, and returns at once. False: the caller keeps them.</summary>
    bool TryServe(ChannelWire wire, PeerHello theirs);

    /// <summary>Responds to one request, on the caller's thread.</summary>
    void Respond(BulkConnection connection);
}
