using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Loom.Bench.Cluster;

/// <summary>Asks a peer's program for its version, so that a table names what ran.</summary>
internal static partial class PeerVersion
{
    private static readonly ConcurrentDictionary<string, string> Known = [];

    /// <summary>The first number with dots that the command prints.</summary>
    public static string Of(string program, params string[] arguments) => Known.GetOrAdd(program, _ =>
        {
            using Process process = Process.Start(
                new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true }
            )!;
            string text = process.StandardOutput.ReadToEnd();
            return Number().Match(text) is { Success: true } found
                ? found.Value
                : throw new InvalidOperationException($"{program} names no version: {text}");
        });

    [GeneratedRegex(@"\d+(\.\d+)+")]
    private static partial Regex Number();
}
