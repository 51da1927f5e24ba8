using System.Diagnostics;

namespace Loom.Bench.Cluster;

/// <summary>
/// The <c>loom</c> that members run: the program that <c>--node</c> names, or the one that <c>dotnet publish</c> makes
/// of these sources, as it ships.
/// </summary>
internal static class NodeBuild
{
    private static readonly Lazy<string> Published = new(Publish);

    /// <summary>What <c>--node</c> names; null: nothing.</summary>
    public static string? Given { get; set; }

    public static string Program => Given ?? Published.Value;

    private static string Publish()
    {
        string directory = Path.GetFullPath(Path.Combine("artifacts", "bench-node"));
        Console.Error.WriteLine($"publishing the node to {directory}");
        using Process process = Process.Start(
            new ProcessStartInfo(
                "dotnet",
                [
                    "publish",
                    Path.Combine("src", "Loom.Server"),
                    "--configuration",
                    "Release",
                    "--runtime",
                    "linux-x64",
                    "--output",
                    directory,
                    "--verbosity",
                    "quiet",
                    "-property:RunAnalyzers=false",
                ]
            )
        )!;
        process.WaitForExit();
        return process.ExitCode == 0
            ? Path.Combine(directory, "loom")
            : throw new InvalidOperationException("the node cannot be published; run this in the repository's root");
    }
}
