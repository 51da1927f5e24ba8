using System.Reflection;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Samples.Tests;

/// <summary>
/// Follows docs/tutorial.md in an empty folder. A block "sh" is run, a block after "file: NAME" is saved, and a block
/// "text" is the whole output of the commands before it. The ports are changed to free ones, and the feed is packed
/// from the libraries that are already built. packaging/tests/test_nuget.py builds a whole feed.
/// </summary>
public sealed partial class TutorialTests
{
    private const string Divider = "=== next block";
    private const string Pack = "dotnet pack \"$LOOM/packaging/nuget/packages.slnf\" -c Release -o feed";

    // Two builds can have one version, so Loom's packages must not get into the user's cache. The others are read from there.
    private const string OwnCache = """
        export RestoreAdditionalProjectFallbackFolders="${NUGET_PACKAGES:-$HOME/.nuget/packages}" NUGET_PACKAGES="$PWD/.packages"
        export RestorePackagesPath="$NUGET_PACKAGES"
        """;

    private const string Habit = """
        cat >Habit.cs <<'END_OF_FILE'
        using Loom;
        class Habit(ILoomStore store)
        {
            public Task Run(List<string> payers) => store.CommitAsync(t => payers.ForEach(async p => t.Put(p, await t.GetAsync<int>(p) - 1)));
        }
        END_OF_FILE
        dotnet build --no-restore -v q
        """;

    [Test]
    public async Task The_tutorial_works_as_it_is_written()
    {
        Shell.Require("curl");
        Match[] blocks = Block().Matches(PageWithFreePorts()).ToArray();
        DirectoryInfo folder = Directory.CreateTempSubdirectory("loom-tutorial-");
        try
        {
            (int exitCode, string output, string errors) = await Shell.RunAsync(ScriptOf(blocks), folder.FullName);
            string[] outputs = output.Split(Divider + "\n");
            IEnumerable<string> logs = folder.GetFiles("*.log").Select(log => File.ReadAllText(log.FullName));
            Assert.That(
                exitCode,
                Is.Zero,
                $"{blocks.ElementAtOrDefault(outputs.Length - 1)}\n{outputs[^1]}\n{errors}\n{string.Concat(logs)}"
            );

            Assert.That(
                folder.GetFiles("Loom.*.dll", SearchOption.AllDirectories).Select(file => file.Name),
                Does.Contain("Loom.AspNetCore.dll").And.Not.Contain("Loom.Etcd.dll")
            );

            int[] shown = [.. Enumerable.Range(0, blocks.Length).Where(i => blocks[i].Groups["kind"].Value == "text")];
            Assert.That(shown, Is.Not.Empty, "The page shows no output to compare.");
            foreach (int i in shown)
            {
                Assert.That(outputs[i - 1], Is.EqualTo(blocks[i].Groups["body"].Value), blocks[i - 1].Value);
            }

            (_, string build, _) = await Shell.RunAsync(Habit, Path.Combine(folder.FullName, "Notes"));
            Assert.That(build, Does.Contain("error LOOMTXN001"), "The reader's project must have the analyzer.");
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static string PageWithFreePorts()
    {
        string page = File.ReadAllText(Path.Combine(TestRun.Repository, "docs", "tutorial.md"));
        Dictionary<string, int> free = Port()
            .Matches(page)
            .Select(port => port.Value)
            .Distinct()
            .ToDictionary(port => port, _ => FreePorts.Take());
        Assert.That(page, Does.Contain(Pack));
        return Port()
            .Replace(page, port => $"{free[port.Value]}")
            .Replace(Pack, $"{QuickPack()}\n{OwnCache}", StringComparison.Ordinal);
    }

    /// <summary>Returns the commands that fill the folder "feed" without a second build of Loom.</summary>
    private static string QuickPack()
    {
        if (Environment.GetEnvironmentVariable("LOOM_FEED") is { } feed)
        {
            return $"ln -s '{feed}' feed";
        }

        string[] needed = ["Platform", "Core", "Raft", "Store", "Client", "Jobs", "AspNetCore"];
        string filter = JsonSerializer.Serialize(
            new
            {
                solution = new
                {
                    path = Path.Combine(TestRun.Repository, "Loom.sln"),
                    projects = needed.Select(name => $"src/Loom.{name}/Loom.{name}.csproj"),
                },
            }
        );
        string built = typeof(TutorialTests)
            .Assembly.GetCustomAttribute<AssemblyConfigurationAttribute>()!
            .Configuration;
        return $"""
            echo '{filter}' >needed.slnf
            dotnet pack needed.slnf --no-build -c {built} -o feed -m:1 -v q -p:EnablePackageValidation=false
            """;
    }

    private static string ScriptOf(Match[] blocks)
    {
        // A command that fails must not leave the servers running.
        StringBuilder script = new("trap 'kill -9 $(jobs -p) 2>/dev/null || true; wait' EXIT\n");
        foreach (Match block in blocks)
        {
            string body = block.Groups["body"].Value;
            script.Append(
                (block.Groups["kind"].Value, block.Groups["file"].Value) switch
                {
                    ("sh", "") => body,
                    ("text", "") => "",
                    (_, "") => throw new InvalidOperationException($"Name the file of this block:\n{block}"),
                    (_, string file) => $"cat >'{file}' <<'END_OF_FILE'\n{body}END_OF_FILE\n",
                }
            );
            script.Append($"echo '{Divider}'\n");
        }

        return script.ToString();
    }

    [GeneratedRegex(@"(<!-- file: (?<file>\S+) -->\n)?```(?<kind>\w*)\n(?<body>.*?)```", RegexOptions.Singleline)]
    private static partial Regex Block();

    [GeneratedRegex(@"\b[789]00[123]\b")]
    private static partial Regex Port();
}
