using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Loom.Bench.Cluster;

namespace Loom.Bench.Others;

/// <summary>Debian's redis-server, as safe as version 7.0 can be told to be.</summary>
internal sealed class RedisPeer(string root) : OtherPeer(root)
{
    public override string Name => $"Redis {PeerVersion.Of("redis-server", "--version")}, WAIT 1";

    public override string Meaning =>
        "flushed at one process and in the memory of another: what was acknowledged can be lost when the first fails";

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        for (int i = 0; i < Ports.Length; i++)
        {
            Directory.CreateDirectory(DirectoryOf(i));
            string port = Ports[i].ToString(CultureInfo.InvariantCulture);
            string[] copy = i == 0 ? [] : ["--replicaof", $"127.0.0.1 {Ports[0]}"];
            StartNode(
                i,
                "redis-server",
                [
                    "--port",
                    port,
                    "--bind",
                    "127.0.0.1",
                    "--dir",
                    DirectoryOf(i),
                    "--appendonly",
                    "yes",
                    "--appendfsync",
                    "always",
                    "--save",
                    "",
                    .. copy,
                ]
            );
        }

        byte[] request = [.. Command("SET", "ready", "yes"), .. Command("WAIT", "2", "1000")];
        await UntilAsync(
            () =>
            {
                using Socket socket = Connect();
                return Ask(socket, request, text => text.Count(c => c == '\n') == 2)
                    .EndsWith(":2\r\n", StringComparison.Ordinal);
            },
            cancellationToken
        );
    }

    protected override byte[] Put(string key, byte[] value) =>
        [.. Command("SET", key, Encoding.Latin1.GetString(value)), .. Command("WAIT", "1", "0")];

    /// <summary>+OK, and the number of replicas that have it.</summary>
    protected override bool IsWhole(ReadOnlySpan<byte> response) =>
        response.StartsWith("+OK\r\n:"u8) ? response.EndsWith("\r\n"u8)
        : "+OK\r\n:"u8.StartsWith(response) ? false
        : throw new InvalidOperationException(Encoding.Latin1.GetString(response));

    private static byte[] Command(params string[] words) =>
        Encoding.Latin1.GetBytes(
            $"*{words.Length}\r\n" + string.Concat(words.Select(word => $"${word.Length}\r\n{word}\r\n"))
        );
}
