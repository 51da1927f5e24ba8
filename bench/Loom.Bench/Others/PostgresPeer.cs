using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Loom.Bench.Cluster;
using static Loom.Bench.Others.BigEndian;

namespace Loom.Bench.Others;

/// <summary>
/// Debian's PostgreSQL 15 with two standbys, of which one must have applied a write. It has a process for each
/// connection, so its CPU and switches are not counted.
/// </summary>
internal sealed class PostgresPeer(string root) : OtherPeer(root)
{
    private const string Programs = "/usr/lib/postgresql/15/bin/";

    /// <summary>It refuses to run as root.</summary>
    private static readonly string[] AsPostgres = ["--reuid=postgres", "--regid=postgres", "--clear-groups"];
    private readonly string root = root;

    public override string Name => $"PostgreSQL {PeerVersion.Of(Programs + "postgres", "--version")}, remote_apply";

    public override string Meaning => "flushed and visible at the primary and one standby";

    public override IReadOnlyList<ChildProcess> Nodes => [];

    public int PrimaryPort => Ports[0];

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        Run("install", "--directory", "--owner=postgres", root);
        Run("setpriv", [.. AsPostgres, Programs + "initdb", "--auth=trust", "--pgdata", DirectoryOf(0)]);
        Serve(0, "-c", "synchronous_commit=remote_apply", "-c", "synchronous_standby_names=ANY 1 (s1, s2)");
        await UntilAsync(() => CanConnect(0), cancellationToken);
        for (int i = 1; i < Ports.Length; i++)
        {
            string source = $"host=127.0.0.1 port={Ports[0]} user=postgres";
            string[] copy = [Programs + "pg_basebackup", "-R", "--checkpoint=fast", "-D", DirectoryOf(i), "-d", source];
            Run("setpriv", [.. AsPostgres, .. copy]);
            Serve(i, "-c", $"cluster_name=s{i}");
            await UntilAsync(() => CanConnect(i), cancellationToken);
        }

        using Socket socket = Open(0);
        Ask(socket, Message('Q', "create table kv (k text primary key, v bytea)\0"u8), IsReady);
    }

    protected override Socket Connect()
    {
        Socket socket = Open(0);
        byte[] prepare = Message(
            'P',
            "put\0insert into kv values ($1, $2) on conflict (k) do update set v = excluded.v\0\0\0"u8
        );
        Ask(socket, [.. prepare, .. Message('S', [])], IsReady);
        return socket;
    }

    /// <summary>Bind, execute and sync; the value is sent as it is.</summary>
    protected override byte[] Put(string key, byte[] value)
    {
        byte[] bind =
        [
            .. "\0put\0"u8,
            .. Short(2),
            .. Short(0),
            .. Short(1),
            .. Short(2),
            .. Int(key.Length),
            .. Encoding.ASCII.GetBytes(key),
            .. Int(value.Length),
            .. value,
            .. Short(0),
        ];
        return [.. Message('B', bind), .. Message('E', "\0\0\0\0\0"u8), .. Message('S', [])];
    }

    protected override bool IsWhole(ReadOnlySpan<byte> response) =>
        response[0] == (byte)'E'
            ? throw new InvalidOperationException(Encoding.Latin1.GetString(response))
            : response.EndsWith("Z\0\0\0\u0005I"u8);

    private static bool IsReady(string response) => response.EndsWith("Z\0\0\0\u0005I", StringComparison.Ordinal);

    private void Serve(int index, params string[] more)
    {
        string port = Ports[index].ToString(CultureInfo.InvariantCulture);
        string[] settings = ["-c", "unix_socket_directories=", "-c", "max_connections=300", .. more];
        StartNode(
            index,
            "setpriv",
            [.. AsPostgres, Programs + "postgres", "-D", DirectoryOf(index), "-p", port, .. settings]
        );
    }

    private bool CanConnect(int index)
    {
        using Socket socket = Open(index);
        return true;
    }

    private Socket Open(int index)
    {
        Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        socket.Connect("127.0.0.1", Ports[index]);
        byte[] hello = [.. Int(196_608), .. "user\0postgres\0database\0postgres\0\0"u8];
        Ask(socket, [.. Int(4 + hello.Length), .. hello], IsReady);
        return socket;
    }

    private static byte[] Message(char type, ReadOnlySpan<byte> body) => [(byte)type, .. Int(4 + body.Length), .. body];
}
