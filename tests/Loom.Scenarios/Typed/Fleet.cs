using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Typed;

/// <summary>
/// Five processes of one application, in two versions: three with a voter, one with an observer, and one with a client.
/// All connections between them pass a <see cref="Relay"/>, so a test can cut any of them off.
/// </summary>
internal sealed class Fleet : IAsyncDisposable
{
    private readonly ClusterLayout layout = ClusterLayout.OfVoters(3);
    private readonly List<Relay> peerRelays = [];
    private readonly List<Relay> clientRelays = [];

    public Fleet()
    {
        Voters = [.. layout.Names.Select(NewVoter)];
        Observer = new(
            "observer",
            [
                $"Loom:Seeds={string.Join(',', layout.Names.Select(layout.PeerUrlOf))}",
                $"Loom:DataDirectory={layout.DirectoryOf("observer")}",
                ClientPortOf("observer"),
            ]
        );
        Client = new(
            "client",
            [
                $"Loom:Endpoints={string.Join(',', clientRelays.Select(relay => relay.Endpoint))}",
                "Loom:FollowMembers=false",
            ]
        );
        All = [.. Voters, Observer, Client];
        Witness = new(
            new LoomClientOptions
            {
                Endpoints = [.. layout.Names.Select(layout.EndpointOf)],
                RequestTimeout = Wait.Timeout,
            }
        );
        Members = layout.Names.Append(Observer.Name).ToDictionary(name => name, ClientOf);
    }

    public ApplicationProcess[] Voters { get; }

    public ApplicationProcess Observer { get; }

    public ApplicationProcess Client { get; }

    public ApplicationProcess[] All { get; }

    /// <summary>The client with which the test reads the store. It passes no relay.</summary>
    public LoomClient Witness { get; }

    /// <summary>For each voter and the observer, a client that calls only that member.</summary>
    public IReadOnlyDictionary<string, LoomClient> Members { get; }

    public string ObserverUrl => $"http://{layout.EndpointOf(Observer.Name)}";

    /// <summary>Whether the present cut has stopped any bytes.</summary>
    public bool CutHasEffect => peerRelays.Concat(clientRelays).Any(relay => relay.IsHolding);

    public Task StartAsync()
    {
        foreach ((int position, ApplicationProcess process) in All.Index())
        {
            process.StartVersion(1 + (position % 2));
        }

        return UntilAsync(() => All.All(process => process.IsReady), "all are ready");
    }

    /// <summary>Lets no byte pass between a process and the voters' relays, until <see cref="Heal"/>.</summary>
    public void Cut(ApplicationProcess victim)
    {
        if (victim == Client)
        {
            clientRelays.ForEach(relay => relay.Hold(_ => true));
        }
        else if (victim == Observer)
        {
            // A connection between two voters begins with both their ids.
            peerRelays.ForEach(relay => relay.Hold(greeting => Voters.Count(voter => Names(greeting, voter)) < 2));
        }
        else
        {
            peerRelays.ForEach(relay => relay.Hold(greeting => Names(greeting, victim)));
        }

        static bool Names(byte[] greeting, ApplicationProcess voter) =>
            greeting.AsSpan().IndexOf(BitConverter.GetBytes(voter.MemberId)) >= 0;
    }

    public void Heal()
    {
        peerRelays.ForEach(relay => relay.Hold(null));
        clientRelays.ForEach(relay => relay.Hold(null));
    }

    /// <summary>Waits for a condition. The test fails at once if a process ends by itself.</summary>
    public async Task UntilAsync(Func<bool> holds, string what)
    {
        await Wait.UntilAsync(() => holds() || HasCrash(), () => $"{what}\n{Tails()}");
        Assert.That(HasCrash(), Is.False, Tails);

        bool HasCrash() => All.Any(process => process is { ShouldRun: true, IsRunning: false });
        string Tails() => string.Join('\n', All.Select(process => $"== {process.Name}\n{process.Tail(15)}"));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (LoomClient client in Members.Values.Append(Witness))
        {
            await client.DisposeAsync();
        }

        Array.ForEach(All, process => process.Dispose());
        peerRelays.ForEach(relay => relay.Dispose());
        clientRelays.ForEach(relay => relay.Dispose());
        layout.Dispose();
    }

    private ApplicationProcess NewVoter(string name)
    {
        string listened = $"127.0.0.1:{FreePorts.Take()}";
        peerRelays.Add(new Relay(listened, layout.PeerPortOf(name)));
        clientRelays.Add(new Relay(layout.EndpointOf(name)));
        return new(name, [.. layout.SettingsOf(name), $"Loom:ListenPeerUrls=http://{listened}", ClientPortOf(name)]);
    }

    private LoomClient ClientOf(string name) =>
        new(
            new LoomClientOptions
            {
                Endpoints = [layout.EndpointOf(name)],
                FollowMembers = false,
                RequestTimeout = Wait.Timeout,
            }
        );

    private string ClientPortOf(string name) => $"Kestrel:Endpoints:Loom:Url=http://{layout.EndpointOf(name)}";
}
