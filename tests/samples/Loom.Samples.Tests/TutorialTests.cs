using System.Text;
using System.Text.RegularExpressions;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Samples.Tests;

/// <summary>
/// Follows docs/tutorial.md in an empty folder. A block "sh" is run, a block after "file: NAME" is saved, and a block
/// "text" is the whole output of the commands before it. Only the ports are changed, to free ones.
/// </summary>
public sealed partial class TutorialTests
{
    private const string Divider = "=== next block";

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
        return Port().Replace(page, port => $"{free[port.Value]}");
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
