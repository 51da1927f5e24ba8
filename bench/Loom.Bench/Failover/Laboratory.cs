using System.Diagnostics;
using System.Net.Sockets;
using System.Text;

namespace Loom.Bench.Failover;

/// <summary>
/// The network of tests/lab: three datacenters of two hosts, joined by a switch that delays and drops packets. So TCP meets
/// each fault as it would in a real network. Callers have a network of their own, without delay. It needs root.
/// </summary>
internal static class Laboratory
{
    private const string Name = "failover";
    private const string State = "/dev/shm/loom-failover";
    private const string InsideVariable = "LOOM_BENCH_IN_LABORATORY";

    private static readonly string Folder = Path.Combine("tests", "lab");

    /// <summary>This process runs on the callers' host.</summary>
    public static bool IsInside => Environment.GetEnvironmentVariable(InsideVariable) is not null;

    /// <summary>Builds the network, and runs this bench once more on the callers' host.</summary>
    public static async Task<int> EnterAsync(IEnumerable<string> arguments)
    {
        if (await RunAsync("make", "-s", "-C", Folder, "bin/wanlink") != 0 || await LabAsync("up") != 0)
        {
            throw new InvalidOperationException(
                "The laboratory cannot be built. Run this as root in the repository's root, with gcc, make, iproute2 and nftables."
            );
        }

        try
        {
            return await LabAsync([
                "exec",
                "cl",
                .. TestSupport.NodeProgram.Command(typeof(Laboratory).Assembly.Location, arguments),
            ]);
        }
        finally
        {
            _ = await LabAsync("down");
        }
    }

    public static string Datacenter(int site) => $"{(char)('a' + site)}";

    public static string PeerUrl(int site) => $"http://10.77.{site + 1}.1:2380";

    public static string ClientUrl(int site, int host = 1) => $"http://10.78.0.{(site * 16) + host}:2379";

    public static string[] On(int site, int host, IEnumerable<string> command) =>
        ["nsenter", $"--net=/run/netns/{Name}-{Datacenter(site)}{host}", .. command];

    /// <summary>Ends all faults, and sets the round trips. The jitter is a share of each.</summary>
    public static void Connect(Wan.Links links, double jitter = 0)
    {
        Send($"clear");
        for (int from = 0; from < 3; from++)
        {
            for (int to = 0; to < 3; to++)
            {
                double oneWay = links.Between(from, to) / 2.0;
                Send($"delay {from} {to} {oneWay} {oneWay * jitter}");
            }
        }
    }

    /// <summary>Drops this share of the packets from one datacenter to another. Null stands for all.</summary>
    public static void Lose(int? from, int? to, double percent) =>
        Send($"loss {(object?)from ?? "*"} {(object?)to ?? "*"} {percent}");

    private static void Send(FormattableString command)
    {
        using Socket socket = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        socket.SendTo(
            Encoding.ASCII.GetBytes(FormattableString.Invariant(command)),
            new UnixDomainSocketEndPoint(Path.Combine(State, "wan.sock"))
        );
    }

    private static Task<int> LabAsync(params string[] arguments) => RunAsync(Path.Combine(Folder, "lab.py"), arguments);

    private static async Task<int> RunAsync(string program, params string[] arguments)
    {
        using Process process = Process.Start(
            new ProcessStartInfo(program, arguments)
            {
                Environment =
                {
                    ["LAB"] = State,
                    ["LABNAME"] = Name,
                    [InsideVariable] = "1",
                },
            }
        )!;
        await process.WaitForExitAsync();
        return process.ExitCode;
    }
}
