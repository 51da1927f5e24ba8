using Loom.TestSupport;

namespace Loom.Scenarios.Processes;

/// <summary>Puts a <see cref="Relay"/> before the peer port of each member of a cluster that has not started yet.</summary>
internal sealed class PeerRelays : IDisposable
{
    private readonly Dictionary<MemberProcess, Relay> relays = [];

    public PeerRelays(ProcessCluster cluster)
    {
        foreach (MemberProcess member in cluster.Members)
        {
            string listened = member.PeerUrl;
            relays[member] = new Relay(new Uri(listened).Authority, FreePorts.Take());
            member.PeerUrl = $"{new Uri(listened).Scheme}://{relays[member].Endpoint}";
            member.Options = [.. member.Options, "--listen-peer-urls", listened];
        }
    }

    public Relay this[MemberProcess member] => relays[member];

    public void Dispose() => relays.Values.ToList().ForEach(relay => relay.Dispose());
}
