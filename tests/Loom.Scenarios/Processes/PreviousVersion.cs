using System.Diagnostics;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Processes;

/// <summary>An earlier version of Loom, built from the history of this repository into a temporary directory.</summary>
internal sealed class PreviousVersion : IDisposable
{
    private readonly string root = Directory.CreateTempSubdirectory("loom-previous-").FullName;
    private readonly string repository;

    /// <summary>Ends the test as skipped where there is no git, no history or no such commit.</summary>
    public PreviousVersion(string commit)
    {
        repository = AppContext.BaseDirectory;
        if (Run("git", "cat-file", "-e", commit + "^{commit}") is { } missing)
        {
            Directory.Delete(root, recursive: true);
            TestRun.Lack($"the version before cannot be built: {missing}");
        }

        string sources = Path.Combine(root, "sources");
        try
        {
            Require(Run("git", "worktree", "add", "--detach", sources, commit));
            Require(
                Run(
                    "dotnet",
                    "build",
                    Path.Combine(sources, "src", "Loom.Server"),
                    "-c",
                    "Release",
                    "-v",
                    "q",
                    "-nologo",
                    "-p:RunAnalyzers=false"
                )
            );
            Program = Directory
                .EnumerateFiles(
                    Path.Combine(sources, "artifacts", "bin", "Loom.Server"),
                    "loom.dll",
                    SearchOption.AllDirectories
                )
                .First();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public string Program { get; } = "";

    public void Dispose()
    {
        _ = Run("git", "worktree", "remove", "--force", Path.Combine(root, "sources"));
        Directory.Delete(root, recursive: true);
    }

    private static void Require(string? trouble) => Assert.That(trouble, Is.Null);

    /// <summary>What went wrong, or null.</summary>
    private string? Run(string program, params string[] arguments)
    {
        ProcessStartInfo start = new(program, arguments)
        {
            WorkingDirectory = repository,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try
        {
            using Process process = Process.Start(start)!;
            Task<string> errors = process.StandardError.ReadToEndAsync();
            string output = process.StandardOutput.ReadToEnd();
            process.WaitForExit();
            return process.ExitCode == 0 ? null : $"{program} {string.Join(' ', arguments)}: {output}{errors.Result}";
        }
        catch (System.ComponentModel.Win32Exception exception)
        {
            return $"{program}: {exception.Message}";
        }
    }
}
