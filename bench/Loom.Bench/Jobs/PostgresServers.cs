using System.Globalization;
using Loom.Bench.Cluster;
using Loom.Bench.Others;
using Npgsql;

namespace Loom.Bench.Jobs;

/// <summary>Debian's PostgreSQL 15 with two standbys, of which one must have flushed a write.</summary>
internal sealed class PostgresServers(string root) : OtherServers(root)
{
    /// <summary>The data fits into the buffers, and the planner knows that random reads are cheap.</summary>
    public static readonly string[] ForQueries = ["shared_buffers=1GB", "random_page_cost=1.1"];

    /// <summary>It refuses to run as root.</summary>
    private static readonly string[] AsPostgres = ["--reuid=postgres", "--regid=postgres", "--clear-groups"];
    private readonly string root = root;

    public override string Name => $"PostgreSQL {PeerVersion.Of(Program("postgres"), "--version")}";

    public int PrimaryPort => Ports[0];

    /// <summary>Further settings of all three servers, each as <c>name=value</c>.</summary>
    public string[] Settings { get; init; } = [];

    /// <summary>Whether the primary runs without standbys.</summary>
    public bool IsAlone { get; init; }

    /// <summary>Returns the path of one of PostgreSQL's programs.</summary>
    public static string Program(string name) =>
        PeerPrograms.Require("/usr/lib/postgresql/15/bin/" + name, "postgresql-15");

    /// <summary>Returns a connection string without a timeout for commands, because the parent process limits each wait.</summary>
    public static string ConnectionTo(int port, string database = "postgres", string more = "") =>
        FormattableString.Invariant(
            $"Host=127.0.0.1;Port={port};Username=postgres;Database={database};Command Timeout=0;SSL Mode=Disable;GSS Encryption Mode=Disable;{more}"
        );

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        string initdb = Program("initdb");
        Run("install", "--directory", "--owner=postgres", root);
        Run("setpriv", [.. AsPostgres, initdb, "--auth=trust", "--pgdata", DirectoryOf(0)]);
        Serve(0, IsAlone ? [] : ["-c", "synchronous_standby_names=ANY 1 (s1, s2)"]);
        await UntilAsync(() => CanConnect(0), cancellationToken);
        for (int i = 1; i < (IsAlone ? 1 : Ports.Length); i++)
        {
            string source = $"host=127.0.0.1 port={Ports[0]} user=postgres";
            string[] copy = [Program("pg_basebackup"), "-R", "--checkpoint=fast", "-D", DirectoryOf(i), "-d", source];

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
        StartNode("setpriv", [.. AsPostgres, Program("postgres"), "-D", DirectoryOf(index), "-p", port, .. settings]);
    }

    private bool CanConnect(int index)
    {
        using NpgsqlConnection connection = new(ConnectionTo(Ports[index], more: "Pooling=false"));
        connection.Open();
        return true;
    }
}
