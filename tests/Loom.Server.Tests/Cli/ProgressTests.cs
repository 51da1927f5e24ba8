using System.Text.Json;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Bars are drawn on a terminal only, and never into data. Waiting for a member ends when it has the data.</summary>
internal sealed class ProgressTests
{
    private const string Bar = @" \[[#-]{20}\] +\d+%";
    private const string Cleared = "\r\e[K";

    [Test]
    [Category(Tier.Slow)]
    public async Task Backup_and_restore_draw_a_bar_on_a_terminal_only()
    {
        await using TestNode node = await TestNode.StartAsync();
        await node.Store.PutAsync("a"u8.ToArray(), new byte[1_000_000]);
        using Shell shell = new(node.Endpoint);

        string backup = (
            await shell.StartOnTerminal("loom backup save one --timeout 60s -o json >data").EndAsync()
        ).Output;
        Assert.That(backup, Does.Match("\rbackup" + Bar).And.Contain("verifying the backup").And.EndWith(Cleared));
        using JsonDocument data = JsonDocument.Parse(await shell.ReadAsync("data"));
        Assert.That(data.RootElement.GetProperty("keys").GetInt32(), Is.EqualTo(1));

        string restore = (
            await shell.StartOnTerminal("loom backup restore one --data-dir d -o json").EndAsync()
        ).Output;
        Assert.That(restore, Does.Match("\rrestore" + Bar).And.Contain(Cleared + "{\"format\""));

        string quiet = (await shell.StartOnTerminal("loom backup save two --timeout 60s -q").EndAsync()).Output;
        Assert.That(quiet, Does.Contain("revision").And.Not.Match(Bar));
        Assert.That((await shell.RunAsync("loom backup save three --timeout 60s")).Error, Is.Empty);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task An_added_member_is_waited_for_and_can_then_lead()
    {
        int[] ports = FreePorts.Take(4);
        string Url(int i) => $"http://127.0.0.1:{ports[i]}";
        using Shell shell = new(Url(0));
        string one = $"--initial-cluster one={Url(1)}";
        await shell
            .Start($"exec loom serve --name one --data-dir one --listen-client-urls {Url(0)} {one}")
            .SaysAsync("ready:");
        await shell.RunAsync("loom put a 1 --timeout 60s");

        Shell.Job adding = shell.StartOnTerminal(
            $"loom member add two --peer-urls {Url(3)} --accept-risk test --wait --timeout 60s"
        );
        await adding.SaysAsync("two: it is not connected");
        CommandRun early = await shell.RunAsync("loom member wait two --for 0 --timeout 60s");
        Assert.That((early.Code, early.Output), Is.EqualTo((9, "")), early.Error);

        shell.Start(
            $"exec loom serve --name two --data-dir two --listen-client-urls {Url(2)} {one},two={Url(3)} --initial-cluster-state existing"
        );
        CommandRun added = await adding.EndAsync();
        Assert.That(added.Code, Is.Zero, added.Output);
        Assert.That(added.Output, Does.Contain(Cleared + "note: two has caught up"));
        Assert.That(
            (await shell.RunAsync("loom member list --timeout 60s")).Output,
            Does.Match("\ttwo\t[^\t]*\tvoter\t")
        );

        // Asked of the member that does not lead. A busy machine may hold an election at any time.
        await Wait.UntilAsync(
            () => shell.RunAsync($"loom member transfer-leadership two --endpoints {Url(2)} && loom status -o json"),
            run => run.Output.Contains("\"leader\":\"two\"", StringComparison.Ordinal)
        );
    }
}
