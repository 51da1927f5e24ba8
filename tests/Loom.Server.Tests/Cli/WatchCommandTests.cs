using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary><c>loom watch</c> shows each event once, in order, or says that it cannot.</summary>
internal sealed class WatchCommandTests : WithNode
{
    [Test]
    public async Task Events_come_as_lines_or_as_json()
    {
        await PutAsync("a1", "x");
        await PutAsync("b", "other");
        await PutAsync("a1", "y\n");
        await DeleteAsync("a1");

        CommandRun lines = await LoomAsync("watch a --prefix --rev 2 --count 3 --prev-kv -q");
        Assert.That(
            lines,
            Is.EqualTo(new CommandRun(0, "2\tPUT\ta1\tx\t\n4\tPUT\ta1\ty\\x0a\tx\n5\tDELETE\ta1\t\ty\\x0a\n", ""))
        );
        Assert.That((await LoomAsync("watch b c --rev 1 --count 1")).Output, Is.EqualTo("3\tPUT\tb\tother\n"));
        Assert.That(
            (await LoomAsync("watch a1 --rev 5 --count 1 -o jsonl")).Output,
            Is.EqualTo("""{"format":1,"type":"delete","revision":5,"key":"a1"}""" + "\n")
        );
    }

    [Test]
    public async Task The_compacted_revision_is_refused_because_its_deletes_may_be_gone()
    {
        await PutAsync("a", "1");
        await DeleteAsync("a");
        await PutAsync("a", "2");
        await CompactAsync(3);

        CommandRun run = await LoomAsync("watch a --rev 3 --count 1 -q");
        Assert.That((run.Code, run.Output), Is.EqualTo((1, "")));
        Assert.That(run.Error, Does.StartWith("error LOOM1012: ").And.EndWith("then watch with --rev 4\n"));
        Assert.That((await LoomAsync("watch a --rev 4 --count 1")).Output, Is.EqualTo("4\tPUT\ta\t2\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_watch_that_breaks_within_a_revision_goes_on_at_the_next_endpoint()
    {
        string large = new('v', 500_000);
        string[] keys = [.. Enumerable.Range(0, 10).Select(i => $"k{i}")];
        foreach (string key in keys)
        {
            await PutAsync(key, large);
        }

        await LoomAsync("del k --prefix");
        await PutAsync("k", "last");
        using Relay relay = new(Node.Endpoint);
        relay.BreakAfter(3_000_000);

        // The stream begins one revision early, so about half of the deletes pass the relay.
        CommandRun run = await LoomAsync(
            $"watch k --prefix --prev-kv --rev 12 --count 11 --endpoints {relay.Endpoint},{Node.Endpoint}"
        );

        Assert.That(run.Error, Does.Contain($"watching from revision 12 at {Node.Endpoint}"));
        Assert.That(
            run.Output.Replace(large, "", StringComparison.Ordinal),
            Is.EqualTo(string.Concat(keys.Select(key => $"12\tDELETE\t{key}\t\t\n")) + "13\tPUT\tk\tlast\t\n")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_member_that_falls_silent_is_left()
    {
        using Relay relay = new(Node.Endpoint);
        using Shell shell = new($"{relay.Endpoint},{Node.Endpoint}");
        await PutAsync("a", "before");
        Shell.Job watch = shell.Start("loom watch a --count 2 --timeout 60s");
        await watch.SaysAsync("watching from revision 3");
        await PutAsync("a", "1");
        await watch.SaysAsync("3\tPUT");
        relay.Freeze();
        await PutAsync("a", "2");
        Assert.That((await watch.EndAsync()).Output, Is.EqualTo("3\tPUT\ta\t1\n4\tPUT\ta\t2\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Without_a_member_it_says_where_to_continue()
    {
        using Relay relay = new(Node.Endpoint);
        using Shell shell = new(relay.Endpoint);
        await PutAsync("a", "1");
        Shell.Job watch = shell.Start("loom watch a --rev 2 --reconnect-for 1s --timeout 60s");
        await watch.SaysAsync("2\tPUT");
        relay.Break();
        CommandRun run = await watch.EndAsync();
        Assert.That(run.Code, Is.AnyOf(5, 6), run.Error);
        Assert.That(run.Error, Does.EndWith("continue with --rev 3\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_command_gets_each_event_and_its_failure_ends_the_watch()
    {
        using Shell shell = new(Node.Endpoint);
        await PutAsync("a1", "x y");
        await PutAsync("a1", "zero\0");
        await DeleteAsync("a1");
        await PutAsync("a2", "never");

        CommandRun run = await shell.RunAsync(
            """
            loom watch a --prefix --rev 2 --prev-kv -q --timeout 60s -- sh -c '
              echo $LOOM_WATCH_REVISION $LOOM_WATCH_EVENT_TYPE $LOOM_WATCH_KEY ${LOOM_WATCH_VALUE-unset} \
                ${LOOM_WATCH_PREVIOUS_VALUE-unset} $(wc -c)
              [ $LOOM_WATCH_EVENT_TYPE = PUT ] || exit 42'
            """
        );

        Assert.That(
            (run.Code, run.Output),
            Is.EqualTo((42, "2 PUT a1 x y unset 3\n3 PUT a1 unset x y 5\n4 DELETE a1 unset unset 0\n"))
        );
        Assert.That(run.Error, Does.EndWith("watch with --rev 4\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_watch_ends_when_its_reader_has_gone()
    {
        using Shell shell = new(Node.Endpoint);
        await PutAsync("a", "1");
        Assert.That(
            (await shell.RunAsync("loom watch a --rev 2 --timeout 60s | head -1")).Output,
            Is.EqualTo("2\tPUT\ta\t1\n")
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_user_sees_only_what_its_roles_allow()
    {
        await PutAsync("a", "1");
        await PutAsync("b", "secret");
        EnableUsers();
        foreach (string line in (string[])["watch {0} --rev 1 --count 1", "history {0}", "diff {0} --from 1"])
        {
            CommandRun allowed = await LoomAsync(line.Replace("{0}", "a", StringComparison.Ordinal) + " --user ann:pw");
            Assert.That((allowed.Code, allowed.Output.Length > 0), Is.EqualTo((0, true)), allowed.Error);
            CommandRun denied = await LoomAsync(line.Replace("{0}", "b", StringComparison.Ordinal) + " --user ann:pw");
            Assert.That((denied.Code, denied.Output), Is.EqualTo((1, "")));
            Assert.That(denied.Error, Does.StartWith("error LOOM1066: "));
        }
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_watch_logs_in_again_when_its_token_is_no_longer_valid()
    {
        EnableUsers();
        using Relay relay = new(Node.Endpoint);
        using Shell shell = new($"{relay.Endpoint},{Node.Endpoint}");
        Shell.Job watch = shell.Start("loom watch a --count 1 --user ann:pw --timeout 60s");
        await watch.SaysAsync("watching from");

        // A change of the password ends the user's tokens.
        await Node.Store.Auth.ChangePasswordAsync("ann", "pw");
        relay.Break();
        await watch.SaysAsync($"at {Node.Endpoint}");
        await PutAsync("a", "1");
        Assert.That((await watch.EndAsync()).Output, Is.EqualTo("2\tPUT\ta\t1\n"));
    }

    [TestCase("watch a b c", 2, "'c' is one argument too many")]
    [TestCase("watch -- true", 2, "an argument is missing before --")]
    [TestCase("watch a --", 2, "no command follows --")]
    [TestCase("watch a --rev 0", 2, "--rev is 0")]
    [TestCase("watch b a", 1, "the watch is refused: mvcc: watcher range is empty")]
    [TestCase("watch a --endpoints 127.0.0.1:1", 6, "127.0.0.1:1 cannot be reached")]
    public async Task A_mistake_is_reported_at_once(string line, int code, string problem)
    {
        CommandRun run = await LoomAsync(line);
        Assert.That((run.Code, run.Error.Split('\n')[0]), Is.EqualTo((code, "error: " + problem)));
    }
}
