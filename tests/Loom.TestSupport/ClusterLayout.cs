using System.Collections.Concurrent;
using Loom.Store.Options;

namespace Loom.TestSupport;

/// <summary>
/// The names, datacenters, loopback ports and data directories of a test cluster. They stay the same when a member
/// restarts. Disposing of the layout deletes the directories.
/// </summary>
internal sealed class ClusterLayout : IDisposable
{
    private readonly ConcurrentDictionary<string, int> clientPorts = new(StringComparer.Ordinal);

    /// <param name="members">As in <c>--initial-cluster</c>: name, name@datacenter or name@datacenter/standby.</param>
    /// <param name="peerTls">Whether the peer URLs begin with https. The test supplies the certificates.</param>
    public ClusterLayout(IEnumerable<string> members, bool peerTls = false)
    {
        string scheme = peerTls ? "https" : "http";
        InitialCluster = string.Join(
            ',',
            members.Select(member => $"{member}={scheme}://127.0.0.1:{FreePorts.Take()}")
        );
        Members = InitialClusterText.Parse(nameof(members), InitialCluster);
        Names = [.. Members.Select(member => member.Name)];
        Root = Directory.CreateTempSubdirectory("loom-cluster-").FullName;
    }

    /// <summary>The members from which the cluster forms.</summary>
    public IReadOnlyList<InitialMember> Members { get; }

    public IReadOnlyList<string> Names { get; }

    /// <summary>The members as the value of <c>--initial-cluster</c>.</summary>
    public string InitialCluster { get; }

    /// <summary>The temporary folder that holds the data directories. A test may put its own files there too.</summary>
    public string Root { get; }

    public InitialMember this[string name] => Members.Single(member => member.Name == name);

    /// <summary>Lays out the voters m0, m1 and so on, in the datacenters dc0, dc1 and so on.</summary>
    public static ClusterLayout OfVoters(int count) => new(Enumerable.Range(0, count).Select(i => $"m{i}@dc{i}"));

    public string DirectoryOf(string name) => Path.Combine(Root, name);

    public string PeerUrlOf(string name) => this[name].PeerUrls[0];

    public int PeerPortOf(string name) => new Uri(PeerUrlOf(name)).Port;

    /// <summary>Returns the host and port at which a member can listen for clients.</summary>
    public string EndpointOf(string name) => $"127.0.0.1:{clientPorts.GetOrAdd(name, _ => FreePorts.Take())}";

    /// <summary>Sets the name, the data directory and the list of members in the options of one member.</summary>
    public void Configure(LoomOptions options, string name)
    {
        options.Name = name;
        options.DataDirectory = DirectoryOf(name);
        options.InitialCluster = Members;
    }

    /// <summary>Returns what <see cref="Configure"/> sets, as command-line settings of an application.</summary>
    public string[] SettingsOf(string name) =>
        [$"Loom:Name={name}", $"Loom:DataDirectory={DirectoryOf(name)}", $"Loom:InitialCluster={InitialCluster}"];

    public void Dispose() => Directory.Delete(Root, recursive: true);
}
