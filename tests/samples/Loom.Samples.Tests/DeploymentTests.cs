using System.Reflection;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Samples.Tests;

/// <summary>
/// Goal: two versions of an application lose nothing. Method: builds a second version of the sample Datacenters, by the
/// rules of changing-types.md. DeploymentStory.cs deploys it forth and back. LOOM_PROVISIONINGS sets the load.
/// </summary>
public sealed class DeploymentTests
{
    private static readonly (string File, string Old, string New)[] Version2 =
    [
        ("Records.cs", "Lifetime = null)", "Lifetime = null, bool Encrypted = false)"),
        ("Records.cs", "State = \"ordered\")", "State = \"ordered\", string? Owner = null)"),
        ("Records.cs", "Node, string Subnet);", "Node, string Subnet, bool Encrypted = false);"),
        ("Records.cs", "string Datacenter)", "string Datacenter, bool Encrypted = false)"),
        ("Provisioner.cs", "number), subnet)", "number), subnet, order.Request.Encrypted)"),
        ("Provisioner.cs", "configuration[\"Loom:Name\"]!)", "configuration[\"Loom:Name\"]!, order.Encrypted)"),
        (
            "Provisioner.cs",
            "await job.StepAsync(\"install\"",
            "if (job.IsVersionAtLeast(2)) { await job.StepAsync(\"harden\", ct => DoAsync(\"harden\", ct)); } await job.StepAsync(\"install\""
        ),
        ("Provisioner.cs", "internal sealed class Provisioner", "[JobVersion(2)] internal sealed class Provisioner"),
        ("Program.cs", "app.Run();", "Story.Map(app, provisioning); app.Run();"),
    ];

    [Test]
    [Category(Tier.Full)]
    public async Task The_sample_is_deployed_forth_and_back_while_a_datacenter_dies()
    {
        string built = GetType().Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!.Configuration;
        string first = Path.Combine(TestRun.Repository, "artifacts", "bin", "Datacenters", built.ToLowerInvariant());
        DirectoryInfo second = Directory.CreateTempSubdirectory("loom-version2-");
        try
        {
            WriteVersion2(second.FullName, first);

            (int exitCode, string output, string errors) = await Shell.RunAsync(
                $"dotnet build -o out -v q -p:UseSharedCompilation=false && VERSION1='{first}/Datacenters.dll' dotnet out/Version2.dll",
                second.FullName
            );

            string reason = errors[Math.Max(0, errors.LastIndexOf("FAILED:", StringComparison.Ordinal))..];
            Assert.That(exitCode, Is.Zero, $"{reason}\n{output}\n{errors}");
        }
        finally
        {
            second.Delete(recursive: true);
        }
    }

    private static void WriteVersion2(string directory, string libraries)
    {
        Dictionary<string, string> files = Directory
            .GetFiles(Path.Combine(TestRun.Repository, "samples", "Datacenters"), "*.cs")
            .ToDictionary(file => Path.GetFileName(file), File.ReadAllText);
        foreach ((string file, string old, string changed) in Version2)
        {
            Assert.That(files[file], Does.Contain(old));
            files[file] = files[file].Replace(old, changed, StringComparison.Ordinal);
        }

        files["Story.cs"] = File.ReadAllText(
            Path.Combine(TestRun.Repository, "tests", "samples", "Loom.Samples.Tests", "DeploymentStory.cs")
        );
        files["Version2.csproj"] = $"""
            <Project Sdk="Microsoft.NET.Sdk.Web">
              <PropertyGroup>
                <TargetFramework>net11.0</TargetFramework>
                <ImplicitUsings>enable</ImplicitUsings>
                <Nullable>enable</Nullable>
                <ServerGarbageCollection>false</ServerGarbageCollection>
              </PropertyGroup>
              <ItemGroup>
                <Reference Include="{libraries}/*.dll" Exclude="{libraries}/Datacenters.dll" />
                <Reference Update="{libraries}/System.*.Async.dll" Aliases="unused" />
              </ItemGroup>
            </Project>
            """;
        foreach ((string file, string text) in files)
        {
            File.WriteAllText(Path.Combine(directory, file), text);
        }
    }
}
