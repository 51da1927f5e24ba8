using System.Globalization;
using System.Threading.Channels;
using Loom.TestSupport;

namespace Loom.Bench.Cluster;

/// <summary>A process of a peer, and what the kernel has counted for it.</summary>
internal sealed class ChildProcess : WatchedProcess
{
    private const double TicksPerSecond = 100;

    /// <summary>Standard output of a process that takes commands; null for all others.</summary>
    private readonly Channel<string>? responses;

    private ChildProcess(string[] command, bool takesCommands)
    {
        responses = takesCommands ? Channel.CreateUnbounded<string>() : null;
        Start(command[0], command[1..]);
    }

    public static ChildProcess Of(params string[] command) => new(command, takesCommands: false);

    /// <summary>A process that takes commands on its standard input.</summary>
    public static ChildProcess TakingCommands(string[] command) => new(command, takesCommands: true);

    /// <summary>This bench itself in another role. It takes commands on its standard input.</summary>
    /// <param name="arguments">The role, and what it takes.</param>
    /// <param name="build">The Loom.Bench.dll of another build. Null: this one.</param>
    public static ChildProcess OfRole(IEnumerable<string> arguments, string? build = null) =>
        new(NodeProgram.Command(build ?? typeof(ChildProcess).Assembly.Location, arguments), takesCommands: true);

    /// <summary>The next line of a role's standard output; null after the last one of a process that has ended.</summary>
    public async Task<string?> ReadLineAsync(CancellationToken token = default) =>
        await responses!.Reader.WaitToReadAsync(token) ? await responses.Reader.ReadAsync(token) : null;

    /// <summary>User and system time so far, all threads.</summary>
    public double CpuSeconds()
    {
        try
        {
            string stat = File.ReadAllText($"/proc/{Id}/stat");
            string[] fields = stat[(stat.LastIndexOf(')') + 2)..].Split(' ');
            return (Number(fields[11]) + Number(fields[12])) / TicksPerSecond;
        }
        catch (IOException)
        {
            return 0;
        }
    }

    /// <summary>The bytes of the page cache that the process has changed so far. The disk may get fewer.</summary>
    public long DirtiedBytes() =>
        Number(
            File.ReadLines($"/proc/{Id}/io").First(line => line.StartsWith("write_bytes:", StringComparison.Ordinal))[
                "write_bytes:".Length..
            ]
        );

    public long ResidentBytes() => MemoryOf(Id).Resident;

    /// <summary>In bytes. The private part leaves out the pages of files, which processes share and the kernel can drop.</summary>
    public static (long Resident, long Private) MemoryOf(int process)
    {
        string[] status = File.ReadAllLines($"/proc/{process}/status");
        return (Bytes("VmRSS:"), Bytes("RssAnon:"));

        long Bytes(string name) =>
            status
                .Where(line => line.StartsWith(name, StringComparison.Ordinal))
                .Sum(line => Number(line[name.Length..^"kB".Length]) * 1024);
    }

    protected override void OnOutput(string? line)
    {
        if (responses is null)
        {
            base.OnOutput(line);
        }
        else
        {
            _ = line is null ? responses.Writer.TryComplete() : responses.Writer.TryWrite(line);
        }
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
