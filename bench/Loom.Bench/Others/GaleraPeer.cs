using System.Net.Sockets;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Others;

/// <summary>
/// Debian's MariaDB with Galera on three nodes. All clients write at the first: writes of one row at two nodes would
/// conflict, and one of them would fail.
/// </summary>
internal sealed class GaleraPeer(string root) : OtherPeer(root, portsPerNode: 4)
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

    public override string Name => $"MariaDB {PeerVersion.Of(Server, "--version")} with Galera";

    public override string Meaning =>
        "flushed at one node and received by the other two, which apply and flush it later";

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        Require("mariadb-server galera-4", Server, Installer, Provider);
        for (int i = 0; i < Ports.Length; i++)
        {
            Directory.CreateDirectory(DirectoryOf(i));
            string[] common = ["--no-defaults", .. AsUser, $"--datadir={DirectoryOf(i)}"];
            Run(Installer, [.. common, "--auth-root-authentication-method=normal", "--skip-test-db"]);
            StartNode(i, Server, [.. common, .. ServerSettings(i), .. GaleraSettings(i)]);
            await UntilAsync(() => HasStatus(i, "wsrep_local_state_comment", "Synced"), cancellationToken);
        }

        await UntilAsync(() => HasStatus(0, "wsrep_cluster_size", $"{Ports.Length}"), cancellationToken);
        using Socket socket = Dial(0, MySqlWire.LogIn);
        MySqlWire.Query(socket, "create database bench");
        MySqlWire.Query(socket, "create table bench.kv (k varbinary(64) primary key, v mediumblob, version bigint)");
    }

    /// <summary>So that the load overwrites rows from its first second, as it does with Loom and etcd.</summary>
    public override void LoadKeys(int keys, int valueSize)
    {
        using Socket socket = Dial(0, MySqlWire.LogIn);
        foreach (int[] batch in Enumerable.Range(0, keys).Chunk(100))
        {
            IEnumerable<string> rows = batch.Select(key => $"('{Key(key)}', repeat(x'00', {valueSize}), 0)");
            MySqlWire.Query(socket, $"insert into bench.kv values {string.Join(", ", rows)}");
        }
    }

    protected override Socket Connect() => Dial(0, socket =>
        {
            MySqlWire.LogIn(socket);
            MySqlWire.Prepare(socket, Upsert);
        });

    protected override byte[] Put(string key, byte[] value) => MySqlWire.Execute(Encoding.ASCII.GetBytes(key), value);

    protected override bool IsWhole(ReadOnlySpan<byte> response) => MySqlWire.IsWhole(response);

    protected override string? ErrorOf(ReadOnlySpan<byte> response) => MySqlWire.ErrorOf(response);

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

    private bool HasStatus(int index, string name, string value)
    {
        using Socket socket = Dial(index, MySqlWire.LogIn);
        return MySqlWire.Query(socket, $"show global status where variable_name = '{name}' and value = '{value}'");
    }
}
