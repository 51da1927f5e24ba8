using System.Reflection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Samples.Tests;

/// <summary>
/// Runs samples/Aspire with Aspire's real orchestrator. The test builds the sample itself, so that no other build has
/// to download Aspire.
/// </summary>
public sealed class AspireTests
{
    [Test]
    [Category(Tier.Full)]
    public async Task The_servers_of_an_AppHost_share_their_data_and_keep_it_through_a_stop_and_a_second_run()
    {
        const string Story = "samples/Aspire/Story";
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "embed", "aspire.md"));
        string shown = page.Split("```text\n")[1].Split("```")[0];
        string built = typeof(AspireTests).Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;

        // Loom's libraries were built with this test, and other tests are using them, so they are not built again.
        // Aspire needs dnx, which lies beside dotnet. Some installations link only dotnet into the PATH.
        (int exitCode, string output, string errors) = await Shell.RunAsync(
            $"""
            PATH="$PATH:$(dirname "$(realpath "$(command -v dotnet)")")"
            dotnet restore {Story} >&2
            for project in AppHost Story; do
                dotnet build samples/Aspire/$project -c {built} --no-restore --no-dependencies >&2
            done
            BuildProjectReferences=false dotnet run --project {Story} -c {built} --no-build
            """,
            TestRun.Repository
        );

        Assert.That(exitCode, Is.Zero, $"{output}\n{errors}");
        Assert.That(output, Is.EqualTo(shown));
    }
}
