using Grpc.Net.Client;

namespace Loom.TestSupport;

/// <summary>One <c>loom serve</c> of a <see cref="ProcessCluster"/>. A changed property applies from its next start.</summary>
internal sealed class MemberProcess : WatchedProcess
{
    private readonly string entry;

    /// <param name="root">The folder for its data directory.</param>
    /// <param name="entry">As in <c>--initial-cluster</c>: name, name@datacenter or name@datacenter/standby.</param>
    public MemberProcess(string root, string entry)
    {
        this.entry = entry;
        string[] parts = entry.Split('@', '/');
        (Name, Datacenter) = (parts[0], parts.ElementAtOrDefault(1) ?? parts[0]);
        DataDirectory = Path.Combine(root, Name);
        Channel = GrpcChannel.ForAddress(
            ClientUrl,
            new GrpcChannelOptions
            {
                HttpHandler = new SocketsHttpHandler { UseProxy = false },
                DisposeHttpClient = true,
                MaxReceiveMessageSize = null,
                InitialReconnectBackoff = TimeSpan.FromMilliseconds(100),
                MaxReconnectBackoff = TimeSpan.FromMilliseconds(300),
            }
        );
    }

    public string Name { get; }

    public string Datacenter { get; }

    public bool IsStandby => entry.EndsWith("/standby", StringComparison.Ordinal);

    /// <summary>host:port for clients.</summary>
    public string Endpoint { get; } = $"127.0.0.1:{FreePorts.Take()}";

    public string ClientUrl => "http://" + Endpoint;

    public GrpcChannel Channel { get; }

    public string PeerUrl { get; set; } = $"http://127.0.0.1:{FreePorts.Take()}";

    public string ClusterEntry => $"{entry}={PeerUrl}";

    public string DataDirectory { get; set; }

    /// <summary>The path of the node that it runs.</summary>
    public string Program { get; set; } = NodeProgram.Today;

    /// <summary>More flags. A flag that the cluster also sets replaces the cluster's.</summary>
    public IReadOnlyList<string> Options { get; set; } = [];

    /// <summary>More environment variables.</summary>
    public IReadOnlyDictionary<string, string>? Environment { get; set; }

    /// <summary>Its limit of open files; null: that of the test.</summary>
    public int? OpenFiles { get; set; }

    /// <summary>The token of root's last login here; null: there is none.</summary>
    public string? RootToken { get; set; }

    /// <summary>If it is set, the member is started below this disk.</summary>
    public SickDisk? Disk { get; set; }

    /// <summary>The program of a <see cref="Disk"/> passes no signal on, so signals go to its child.</summary>
    protected override int SignalledId =>
        Disk is not null && int.TryParse(File.ReadAllText($"/proc/{Id}/task/{Id}/children").Trim(), out int child)
            ? child
            : Id;

    public override void Dispose()
    {
        Channel.Dispose();
        base.Dispose();
    }
}
