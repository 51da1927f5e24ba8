using System.Globalization;
using Loom.Bench.Cluster;
using Loom.Bench.Others;
using Npgsql;

namespace Loom.Bench.Jobs;

/// <summary>Debian's PostgreSQL 15 with two standbys, of which one must have flushed a write.</summary>
internal sealed class PostgresServers(string root) : OtherServers(root)
{
    private const string Programs = "/usr/lib/postgresql/15/bin/";

    /// <summary>It refuses to run as root.</summary>
    private static readonly string[] AsPostgres = ["--reuid=postgres", "--regid=postgres", "--clear-groups"];
    private readonly string root = root;

    public override string Name => $"PostgreSQL {PeerVersion.Of(Programs + "postgres", "--version")}";

    public int PrimaryPort => Ports[0];

    /// <summary>Further settings of all three servers, each as <c>name=value</c>.</summary>
    public string[] Settings { get; init; } = [];

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        Run("install", "--directory", "--owner=postgres", root);
        Run("setpriv", [.. AsPostgres, Programs + "initdb", "--auth=trust", "--pgdata", DirectoryOf(0)]);
        Serve(0, "-c", "synchronous_standby_names=ANY 1 (s1, s2)");
        await UntilAsync(() => CanConnect(0), cancellationToken);
        for (int i = 1; i < Ports.Length; i++)
        {
            string source = $"host=127.0.0.1 port={Ports[0]} user=postgres";
            string[] copy = [Programs + "pg_basebackup", "-R", "--checkpoint=fast", "-D", DirectoryOf(i), "-d", source];

            // Without a slot, the primary may recycle log that a lagging standby needs, and that standby would stop.
            Run("setpriv", [.. AsPostgres, .. copy, "--create-slot", $"--slot=s{i}"]);
            Serve(i, "-c", $"cluster_name=s{i}");
            await UntilAsync(() => CanConnect(i), cancellationToken);
        }
    }

    private void Serve(int index, params string[] more)
    {
        string port = Ports[index].ToString(CultureInfo.InvariantCulture);
        string[] settings =
        [
            "-c",
            "unix_socket_directories=",
            "-c",
            "max_connections=300",
            .. Settings.SelectMany(setting => new[] { "-c", setting }),
            .. more,
        ];
        StartNode("setpriv", [.. AsPostgres, Programs + "postgres", "-D", DirectoryOf(index), "-p", port, .. settings]);
    }

    private bool CanConnect(int index)
    {
        using NpgsqlConnection connection = new(
            $"Host=127.0.0.1;Port={Ports[index]};Username=postgres;Pooling=false;SSL Mode=Disable;GSS Encryption Mode=Disable"
        );
        connection.Open();
        return true;
    }
}
