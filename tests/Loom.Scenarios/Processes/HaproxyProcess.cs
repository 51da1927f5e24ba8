using System.Globalization;
using Loom.TestSupport;

namespace Loom.Scenarios.Processes;

/// <summary>
/// A real HAProxy before a cluster, as in docs/operate/load-balancers.md: TCP, the members of one datacenter, the
/// others as backup, each asked whether it is ready.
/// </summary>
internal sealed class HaproxyProcess : IDisposable
{
    private readonly WatchedProcess process = new();
    private readonly string file;

    private HaproxyProcess(int port, string configuration)
    {
        string program = Require();
        file = Path.GetTempFileName();
        File.WriteAllText(file, configuration);
        Endpoint = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}");

        // In the foreground: it ends with what started it.
        process.Start(program, "-db", "-f", file);
    }

    public string Endpoint { get; }

    /// <summary>What it said: which servers went up and down.</summary>
    public string Output => process.Tail(int.MaxValue);

    /// <param name="cluster">What stands behind it.</param>
    /// <param name="datacenter">Where it stands: its members first.</param>
    public static HaproxyProcess Start(ProcessCluster cluster, string datacenter)
    {
        IEnumerable<string> servers = cluster
            .Members.OrderBy(n => n.Datacenter == datacenter ? 0 : 1)
            .Select(n => $"    server {n.Name} {n.Endpoint}{(n.Datacenter == datacenter ? "" : " backup")}");
        return Start("/lb/write", "inter 500ms fall 2", servers);
    }

    /// <summary>As in docs/migrate/move-the-data.md: clients reach etcd until the switch, and Loom after it.</summary>
    public static HaproxyProcess StartForSwitch(string etcd, ProcessCluster cluster) =>
        Start(
            "/health",
            "inter 200ms fall 2",
            [$"    server etcd {etcd}", .. cluster.Members.Select(n => $"    server {n.Name} {n.Endpoint}")]
        );

    /// <summary>Runs the configuration that the page prints, with only its addresses replaced.</summary>
    public static HaproxyProcess StartFromPage(ProcessCluster cluster)
    {
        int port = FreePorts.Take();
        IEnumerable<string> lines = File.ReadLines(Path.Combine(TestRun.Repository, "docs/operate/load-balancers.md"))
            .SkipWhile(line => line != "    defaults")
            .TakeWhile(line => !line.StartsWith("        server ", StringComparison.Ordinal))
            .Select(line => line.Replace(":2379", $":{port}", StringComparison.Ordinal))
            .Concat(cluster.Members.Select((n, i) => $"    server {n.Name} {n.Endpoint}{(i == 0 ? "" : " backup")}"));
        return new HaproxyProcess(port, string.Join('\n', lines) + "\n");
    }

    private static HaproxyProcess Start(string path, string timing, IEnumerable<string> servers)
    {
        int port = FreePorts.Take();
        return new HaproxyProcess(
            port,
            string.Create(
                CultureInfo.InvariantCulture,
                $"""
                defaults
                    mode tcp
                    log stderr format raw local0 notice
                    timeout connect 5s
                    timeout check 5s
                    timeout client 1h
                    timeout server 1h
                    timeout tunnel 1h
                frontend clients
                    bind 127.0.0.1:{port}
                    default_backend loom
                backend loom
                    option httpchk GET {path}
                    option redispatch
                    default-server check {timing} rise 1 on-marked-down shutdown-sessions on-marked-up shutdown-backup-sessions
                {string.Join('\n', servers)}

                """
            )
        );
    }

    public void Dispose()
    {
        process.Dispose();
        File.Delete(file);
    }

    private static string Require()
    {
        if (
            Array.Find(["/usr/sbin/haproxy", "/usr/local/sbin/haproxy", "/usr/bin/haproxy"], File.Exists) is { } program
        )
        {
            return program;
        }

        TestRun.Lack("haproxy is not installed (apt-get install haproxy)");
        return "";
    }
}
