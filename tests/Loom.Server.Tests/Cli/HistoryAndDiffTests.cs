using System.Text.Json;
using System.Text.RegularExpressions;
using Google.Protobuf;
using Loom.Server.Cli.Data;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

internal sealed class HistoryAndDiffTests : WithNode
{
    [Test]
    [Category(Tier.Slow)]
    public async Task History_goes_across_deletes_and_back_to_the_compaction()
    {
        await PutAsync("a", "1");
        await PutAsync("a", "2");
        await PutAsync("b", "other");
        await DeleteAsync("a");
        await PutAsync("a", "3");
        const string Newest = "6\tPUT\t1\t3\n5\tDELETE\t0\t\n";

        Assert.That(
            await WithoutTimesAsync("history a"),
            Is.EqualTo(new CommandRun(0, Newest + "3\tPUT\t2\t2\n2\tPUT\t1\t1\n", ""))
        );
        Assert.That(
            await WithoutTimesAsync("history a --limit 2"),
            Is.EqualTo(new CommandRun(0, Newest, "note: there are older changes; --rev 3 shows them\n"))
        );
        Assert.That((await WithoutTimesAsync("history a --rev 3 --limit 1")).Output, Is.EqualTo("3\tPUT\t2\t2\n"));
        Assert.That((await WithoutTimesAsync("history none")).Code, Is.EqualTo(3));

        await CompactAsync(4);
        Assert.That(
            await WithoutTimesAsync("history a"),
            Is.EqualTo(
                new CommandRun(0, Newest + "3\tPUT\t2\t2\n", "note: the history up to revision 4 is compacted\n")
            )
        );
        Assert.That((await WithoutTimesAsync("history a --rev 3")).Error, Does.StartWith("error LOOM1012"));
        await CompactAsync(6);
        Assert.That(
            (await LoomAsync("history a -o json")).Output,
            Does.StartWith("""{"format":1,"compact_revision":6,"more":false,"changes":[{"type":"put","revision":6,""")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Diff_shows_what_was_added_changed_and_deleted()
    {
        await PutAsync("a/changed", "x\ny\n");
        await PutAsync("a/deleted", "old");
        await PutAsync("a/same", "s");
        await PutAsync("a/added", "\e[2J");
        await PutAsync("a/changed", "x\nz\n");
        await DeleteAsync("a/deleted");
        await PutAsync("a/same", "s");
        await PutAsync("b", "outside");
        const string Hunk = "@@ -1,2 +1,2 @@\n x\n-y\n+z\n";

        Assert.That(
            (await LoomAsync("diff a/ --prefix --from 4")).Output,
            Is.EqualTo(
                "--- a/added\trevision 4, absent\n+++ a/added\trevision 9\nBinary values differ: 0 bytes before, 4 bytes after\n"
                    + $"--- a/changed\trevision 4\n+++ a/changed\trevision 9\n{Hunk}"
                    + "--- a/deleted\trevision 4\n+++ a/deleted\trevision 9, absent\n@@ -1,1 +0,0 @@\n-old\n"
            )
        );
        Assert.That(
            (await LoomAsync("diff a/changed")).Output,
            Does.StartWith("--- a/changed\trevision 5\n").And.EndWith(Hunk)
        );
        Assert.That(
            await LoomAsync("diff a/ --prefix --from 4 --to 6 --keys-only --exit-code"),
            Is.EqualTo(new CommandRun(4, "added\ta/added\nchanged\ta/changed\n", ""))
        );
        Assert.That((await LoomAsync("diff a/same --exit-code")).Code, Is.Zero);
        using JsonDocument json = JsonDocument.Parse((await LoomAsync("diff a/deleted --from 4 -o json")).Output);
        Assert.That(
            json.RootElement.GetProperty("changes")[0].GetProperty("before").GetProperty("value").GetString(),
            Is.EqualTo("old")
        );

        Assert.That((await LoomAsync("diff a/ --prefix")).Code, Is.EqualTo(2));
        Assert.That((await LoomAsync("diff a/deleted")).Code, Is.EqualTo(3));
        Assert.That((await LoomAsync("diff b --from 99")).Error, Does.StartWith("error LOOM1013"));
        await CompactAsync(5);
        Assert.That((await LoomAsync("diff b --from 4")).Error, Does.StartWith("error LOOM1012"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Diff_reads_a_range_of_several_pages()
    {
        for (int i = 0; i < 4_100; i++)
        {
            await PutAsync($"k{i:0000}", "1");
        }

        await DeleteAsync("k0000");
        await PutAsync("k2000", "2");
        await PutAsync("k2001", "2");
        await PutAsync("k5000", "1");
        Assert.That(
            (await LoomAsync("diff k --prefix --from 4101 --keys-only")).Output,
            Is.EqualTo("deleted\tk0000\nchanged\tk2000\nchanged\tk2001\nadded\tk5000\n")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_program_patch_makes_the_new_value_of_the_old_one()
    {
        Interop.Require("patch", "patch");
        using Shell shell = new();
        Random random = new(1);
        for (int round = 0; round < 40; round++)
        {
            string[] lines = [.. Enumerable.Range(0, random.Next(1, 60)).Select(_ => $"line {random.Next(9)}\n")];
            string before = "first\n" + string.Concat(lines) + (round % 4 == 0 ? "open end" : "");
            string after =
                string.Concat(
                    lines.Select(line =>
                        random.Next(15) switch
                        {
                            0 => "",
                            1 => line + "new\n",
                            _ => line,
                        }
                    )
                ) + (round % 4 == 1 ? "open end" : "");
            IEnumerable<string> hunks = UnifiedDiff.Of(
                ByteString.CopyFromUtf8(before).Memory,
                ByteString.CopyFromUtf8(after).Memory
            );
            await File.WriteAllTextAsync(shell.At("value"), before);

            string said = Interop.Run("patch", ["-u", "-F0", shell.At("value")], string.Join('\n', hunks) + "\n");

            Assert.That(said, Does.Not.Contain("offset"));
            Assert.That(await File.ReadAllTextAsync(shell.At("value")), Is.EqualTo(after));
        }
    }

    /// <summary>Removes the second column of a history, which must be a time, or "-" for a compacted revision.</summary>
    private async Task<CommandRun> WithoutTimesAsync(string line)
    {
        CommandRun run = await LoomAsync(line);
        return run with { Output = Regex.Replace(run.Output, @"\t(20[-\d]{8}T[:\d]{8}Z|-)\t", "\t") };
    }
}
