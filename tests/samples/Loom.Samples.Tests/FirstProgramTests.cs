using System.Reflection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Samples.Tests;

/// <summary>The first program of the README prints what the README shows.</summary>
public sealed class FirstProgramTests
{
    [Test]
    public async Task It_prints_what_the_readme_shows_also_when_it_runs_again()
    {
        string readme = await File.ReadAllTextAsync(Path.Combine(TestRun.Repository, "README.md"));
        string shown = readme.Split("<!-- prints: first-program -->\n```text\n")[1].Split("```")[0];
        string project = Path.Combine(TestRun.Repository, "samples", "FirstProgram");
        string built = GetType().Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-first-program-");
        try
        {
            for (int run = 0; run < 2; run++)
            {
                (int exitCode, string output, string errors) = await Shell.RunAsync(
                    $"dotnet run --project '{project}' --no-build -c {built}",
                    folder.FullName
                );
                Assert.That(exitCode, Is.Zero, errors);
                Assert.That(output, Is.EqualTo(shown));
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
