using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Loom.Bench.Fleet;

/// <summary>What Linux has counted for processes. No relay stands between them.</summary>
internal static partial class KernelCounts
{
    /// <summary>The bytes of TCP payload that open connections between two datacenters have carried.</summary>
    /// <param name="datacenters">By process id. Connections of other processes do not count.</param>
    public static long BytesBetween(IReadOnlyDictionary<int, string> datacenters)
    {
        using Process ss = Process.Start(
            new ProcessStartInfo("ss", ["-tinpHO", "state", "established"]) { RedirectStandardOutput = true }
        )!;
        Dictionary<(string Local, string Remote), (string? Datacenter, long Received)> ends = [];
        foreach (Match end in Connection().Matches(ss.StandardOutput.ReadToEnd()))
        {
            ends[(end.Groups["local"].Value, end.Groups["remote"].Value)] = (
                datacenters.GetValueOrDefault((int)Number(end.Groups["pid"].Value)),
                end.Groups["bytes"].Success ? Number(end.Groups["bytes"].Value) : 0
            );
        }

        return ends.Where(end =>
                end.Value.Datacenter is { } here
                && ends.GetValueOrDefault((end.Key.Remote, end.Key.Local)).Datacenter is { } there
                && here != there
            )
            .Sum(end => end.Value.Received);
    }

    /// <summary>Each thread of a process, with the seconds for which it has run.</summary>
    public static List<(string Name, double CpuSeconds)> Threads(int process)
    {
        List<(string, double)> threads = [];
        foreach (string thread in Directory.EnumerateDirectories($"/proc/{process}/task"))
        {
            try
            {
                threads.Add(
                    (
                        File.ReadAllText(Path.Combine(thread, "comm")).Trim(),
                        Number(File.ReadAllText(Path.Combine(thread, "schedstat")).Split(' ')[0]) / 1e9
                    )
                );
            }
            catch (IOException)
            {
                // It ended between the listing and the look.
            }
        }

        return threads;
    }

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    [GeneratedRegex(
        @":(?<local>\d+) +\S+:(?<remote>\d+) +users:\(\(""[^""]*"",pid=(?<pid>\d+)(.*bytes_received:(?<bytes>\d+))?"
    )]
    private static partial Regex Connection();
}
