using System.Text;
using Loom.Bench.Cluster;
using Loom.Bench.Wire;
using MySqlConnector;

namespace Loom.Bench.Others;

/// <summary>
/// Debian's MariaDB with Galera on three nodes. All clients write at the first: writes of one row at two nodes would
/// conflict, and one of them would fail. It is measured with puts alone.
/// </summary>
internal sealed class GaleraPeer(string root) : OtherServers(root, portsPerNode: 4), IPeer
{
    private const string Server = "/usr/sbin/mariadbd";
    private const string Installer = "/usr/bin/mariadb-install-db";
    private const string Provider = "/usr/lib/galera/libgalera_smm.so";

    /// <summary>
    /// The load always sends the same value. Without the version the row would not change, and MariaDB would neither
    /// flush nor replicate anything.
    /// </summary>
    private const string Upsert =
        "insert into bench.kv values (?, ?, 1) on duplicate key update v = values(v), version = version + 1";

    /// <summary>It refuses to run as root.</summary>
    private static readonly string[] AsUser = Environment.IsPrivilegedProcess ? ["--user=mysql"] : [];

    private readonly List<MySqlCommand> upserts = [];

    public override string Name => $"MariaDB {PeerVersion.Of(Server, "--version")} with Galera";

    public string Meaning => "flushed at one node and received by the other two, which apply and flush it later";

    public bool Supports(string operation) => operation == "put";

    public Task<int> LeaderAsync() => Task.FromResult(0);

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        Array.ForEach([Server, Installer, Provider], file => PeerPrograms.Require(file, "mariadb-server galera-4"));
        for (int i = 0; i < Ports.Length; i++)
        {
            Directory.CreateDirectory(DirectoryOf(i));
            string[] common = ["--no-defaults", .. AsUser, $"--datadir={DirectoryOf(i)}"];
            Run(Installer, [.. common, "--auth-root-authentication-method=normal", "--skip-test-db"]);
            StartNode(Server, [.. common, .. ServerSettings(i), .. GaleraSettings(i)]);
            await UntilAsync(() => HasStatus(i, "wsrep_local_state_comment", "Synced"), cancellationToken);
        }

        await UntilAsync(() => HasStatus(0, "wsrep_cluster_size", $"{Ports.Length}"), cancellationToken);
        Query(0, "create database bench");
        Query(0, "create table bench.kv (k varbinary(64) primary key, v mediumblob, version bigint)");
    }

    /// <summary>So that the load overwrites rows from its first second, as it does with Loom and etcd.</summary>
    public void LoadKeys(int keys, int valueSize)
    {
        foreach (int[] batch in Enumerable.Range(0, keys).Chunk(100))
        {
            IEnumerable<string> rows = batch.Select(key => $"('{Key(key)}', repeat(x'00', {valueSize}), 0)");
            Query(0, $"insert into bench.kv values {string.Join(", ", rows)}");
        }
    }

    public async Task<LoadResult> RunAsync(LoadSpec spec, CancellationToken cancellationToken)
    {
        while (upserts.Count < spec.Clients)
        {
            upserts.Add(
                new MySqlCommand(Upsert, Connect(0)) { Parameters = { new MySqlParameter(), new MySqlParameter() } }
            );
            await upserts[^1].PrepareAsync(cancellationToken);
        }

        byte[] value = new byte[spec.ValueSize];
        LoadTotals totals = await ClosedLoop.RunAsync(spec, PutAsync, cancellationToken);
        return totals.ToResult(Name, spec);

        async ValueTask<bool> PutAsync(int client, long sequence)
        {
            MySqlCommand upsert = upserts[client];
            upsert.Parameters[0].Value = Key(Requests.KeyOf(client, sequence, spec.Keys));
            upsert.Parameters[1].Value = value;
            return await upsert.ExecuteNonQueryAsync(CancellationToken.None) > 0;
        }
    }

    public override ValueTask DisposeAsync()
    {
        upserts.ForEach(upsert => upsert.Connection!.Dispose());
        return base.DisposeAsync();
    }

    private static string Key(int number) => Encoding.ASCII.GetString(EtcdApiPeer.Key(number).Span);

    private string[] ServerSettings(int index) =>
        [
            "--bind-address=127.0.0.1",
            $"--port={Ports[index]}",
            // It lies in the data directory. A full path could be too long for a socket.
            "--socket=mariadb.sock",
            "--skip-name-resolve",
            "--max-connections=2000",
            "--innodb-flush-log-at-trx-commit=1",
            "--innodb-buffer-pool-size=512M",
            "--innodb-autoinc-lock-mode=2",
            "--binlog-format=ROW",
        ];

    private string[] GaleraSettings(int index) =>
        [
            "--wsrep-on=ON",
            $"--wsrep-provider={Provider}",
            // An empty address founds the cluster.
            $"--wsrep-cluster-address=gcomm://{(index == 0 ? "" : $"127.0.0.1:{PortOf(0, 1)}")}",
            $"--wsrep-node-address=127.0.0.1:{PortOf(index, 1)}",
            $"--wsrep-node-name=n{index + 1}",
            "--wsrep-sst-method=rsync",
            $"--wsrep-sst-receive-address=127.0.0.1:{PortOf(index, 3)}",
            // With the default of one thread, the other nodes would flush each write alone and hold the first back.
            "--wsrep-slave-threads=16",
            $"--wsrep-provider-options=gmcast.listen_addr=tcp://127.0.0.1:{PortOf(index, 1)};"
                + $"ist.recv_addr=127.0.0.1:{PortOf(index, 2)};"
                // By default all writes pause when a node has some 16 to apply, far fewer than there are clients.
                + "gcs.fc_limit=256",
        ];

    private bool HasStatus(int index, string name, string value) =>
        Query(index, $"show global status where variable_name = '{name}' and value = '{value}'") is not null;

    private object? Query(int index, string statement)
    {
        using MySqlConnection connection = Connect(index);
        using MySqlCommand command = new(statement, connection);
        return command.ExecuteScalar();
    }

    private MySqlConnection Connect(int index)
    {
        MySqlConnection connection = new($"Server=127.0.0.1;Port={Ports[index]};User=root;SslMode=None;Pooling=false");
        connection.Open();
        return connection;
    }
}
