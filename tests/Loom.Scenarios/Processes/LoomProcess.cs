using System.Diagnostics;
using System.Globalization;
using Loom.TestSupport;

namespace Loom.Scenarios.Processes;

/// <summary>
/// One real <c>loom serve</c>. Its standard input is held open, so that it ends with the test process whatever happens.
/// </summary>
internal sealed class LoomProcess(
    string name,
    string datacenter,
    bool standby,
    int clientPort,
    int peerPort,
    string root
) : IDisposable
{
    private readonly WatchedProcess process = new();

    public string Name => name;

    public string Datacenter => datacenter;

    public bool IsStandby => standby;

    public string Endpoint => string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{clientPort}");

    /// <summary>Where members reach it, from its next start on.</summary>
    public string PeerUrl { get; set; } = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{peerPort}");

    public string ClusterEntry => $"{name}@{datacenter}{(standby ? "/standby" : "")}={PeerUrl}";

    public string DataDirectory => Path.Combine(root, name);

    /// <summary>Options beside those that every member has.</summary>
    public IReadOnlyList<string> Options { get; set; } = [];

    /// <summary>The build that it runs from its next start on.</summary>
    public string Program { get; set; } = NodeProgram.Today;

    /// <summary>How often it was started.</summary>
    public int Life { get; private set; }

    public bool IsRunning => process.IsRunning;

    public int? ExitCode => process.ExitCode;

    /// <summary>Variables of its next start, beside those of the tests.</summary>
    public IReadOnlyDictionary<string, string> Environment { get; set; } = new Dictionary<string, string>();

    public void Start(string initialCluster)
    {
        Life++;
        string[] command = NodeProgram.Command(Program);
        ProcessStartInfo info = new(
            command[0],
            [
                .. command[1..],
                "serve",
                "--name",
                name,
                "--datacenter",
                datacenter,
                "--data-dir",
                DataDirectory,
                "--listen-client-urls",
                Endpoint,
                "--advertise-client-urls",
                Endpoint,
                "--listen-peer-urls",
                PeerUrl,
                "--initial-advertise-peer-urls",
                PeerUrl,
                "--initial-cluster",
                initialCluster,
                "--initial-cluster-token",
                "scenarios",
                "--exit-with-stdin",
                .. Options,
            ]
        );
        foreach ((string variable, string value) in Environment)
        {
            info.Environment[variable] = value;
        }

        process.Start(info);
    }

    /// <summary>kill -9.</summary>
    public void Kill() => process.Kill();

    public void Pause() => process.Pause();

    public void Resume() => process.Resume();

    /// <summary>SIGTERM, then the exit code.</summary>
    public Task<int> TerminateAsync() => process.TerminateAsync();

    public string Output() => process.Tail(60);

    public void Dispose() => process.Dispose();
}
