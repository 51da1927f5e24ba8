using System.Reflection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Samples.Tests;

/// <summary>Each sample is listed, runs with its command, finds that its claim holds, and leaves nothing behind.</summary>
public sealed class SampleTests
{
    private static readonly string Folder = Path.Combine(TestRun.Repository, "samples");

    private static IEnumerable<string> Names() =>
        Directory
            .GetDirectories(Folder)
            .Where(sample => File.Exists(Path.Combine(sample, "Program.cs")))
            .Where(sample => Path.GetFileName(sample) != "FirstProgram") // It has no servers. FirstProgramTests runs it.
            .Select(sample => Path.GetFileName(sample))
            .Order(StringComparer.Ordinal);

    [TestCaseSource(nameof(Names))]
    [Category(Tier.Full)]
    public async Task The_claim_of_a_sample_holds(string name)
    {
        string command = $"dotnet run --project samples/{name}";
        Assert.That(File.ReadAllText(Path.Combine(Folder, "README.md")), Does.Contain($"`{command}`"));
        if (name is "WebTier")
        {
            Shell.Require("haproxy");
        }

        if (name is "Postgres" && !Shell.Has("initdb") && !File.Exists("/usr/lib/postgresql/15/bin/initdb"))
        {
            TestRun.Lack("PostgreSQL 15 is not installed (apt-get install postgresql-15)");
        }

        string built = typeof(SampleTests).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        DirectoryInfo temporary = Directory.CreateTempSubdirectory("loom-samples-");
        try
        {
            (int exitCode, string output, string errors) = await Shell.RunAsync(
                $"TMPDIR='{temporary.FullName}' {command} --no-build -c {built}",
                TestRun.Repository
            );

            // The reason is the end of the errors, and CI shows only the start of a message.
            string reason = errors[Math.Max(0, errors.LastIndexOf("FAILED:", StringComparison.Ordinal))..];
            Assert.That(exitCode, Is.Zero, $"{reason}\n{output}\n{errors}");
            Assert.That(output, Does.Contain("  ok: ").And.EndWith("All checks held.\n"));
            Assert.That(temporary.GetDirectories("loom-sample-*"), Is.Empty, "The sample has left its data behind.");
            Assert.That(ProcessesThatName(temporary.FullName), Is.Empty, "The sample has left processes behind.");
        }
        finally
        {
            temporary.Delete(recursive: true);
        }
    }

    [TestCase("own-state-machine.md", "StateMachine")]
    [TestCase("subscriptions.md", "Postgres")]
    public void The_code_on_a_page_is_that_of_its_sample(string file, string name)
    {
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "embed", file));
        string[] files = Directory.GetFiles(Path.Combine(Folder, name), "*.cs");
        string sample = Unindented(string.Concat(files.Select(File.ReadAllText)));

        // A block that follows a sample's mark, and no empty line, is compared by CodeSamplesTests.
        string[] blocks = [.. page.Split("\n\n```csharp\n")[1..].Select(block => Unindented(block.Split("```")[0]))];
        Assert.That(blocks, Is.Not.Empty);
        Assert.That(blocks.Where(block => !sample.Contains(block, StringComparison.Ordinal)), Is.Empty);

        static string Unindented(string code) => string.Join('\n', code.Split('\n').Select(line => line.Trim()));
    }

    /// <summary>The servers and HAProxy have a path in the sample's directory among their arguments.</summary>
    private static string[] ProcessesThatName(string path) =>
        Directory.Exists("/proc")
            ? [.. Directory.GetDirectories("/proc").Select(CommandLine).Where(line => line.Contains(path))]
            : [];

    private static string CommandLine(string process)
    {
        try
        {
            return File.ReadAllText(Path.Combine(process, "cmdline"));
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // It has just ended, or it is no process.
            return "";
        }
    }
}
