using Loom.AspNetCore.Calls.Tokens;
using Loom.Server.Cli;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Shell;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;

namespace Loom.Server.Tests.Cli;

/// <summary>
/// No command of <c>loom lock</c> runs without its lock. A job ends only when every process has closed its output, so a
/// child that survives fails the test.
/// </summary>
internal sealed class LockCommandTests : WithNode
{
    private const string Lock = "loom lock job --ttl 600 --timeout 60s";

    // One child, and one that leaves its parent, its session and its variables. All ignore SIGTERM.
    private const string Stubborn = """
        sh -c 'trap "" TERM; sleep 600 & (env -i setsid sleep 600 &); trap "echo asked" TERM; echo >ready; while :; do wait; done'
        """;

    [Test]
    [Category(Tier.Slow)]
    public async Task The_command_runs_as_in_a_shell_and_knows_its_lock()
    {
        using Shell shell = new(Node.Endpoint);
        CommandRun run = await shell.RunAsync(
            $$"""
            printf '#!/bin/sh\necho not this one' >sh; chmod +x sh; umask 022
            echo input | {{Lock}} -- sh -c '
              cat; umask; echo "$@" $LOOM_LOCK_REVISION
              sh -c "kill -PIPE \$\$; echo ignored"
              test "$LOOM_LOCK_KEY" = "$ETCD_LOCK_KEY" && loom get "$LOOM_LOCK_KEY" --count-only
              exit 7' name -q --help -- @file
            """
        );
        Assert.That(run, Is.EqualTo(new CommandRun(7, "input\n0022\n-q --help -- @file 2\n1\n", "")));
        Assert.That((await LoomAsync("lease list")).Output, Is.Empty, "the lock is released");
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task It_shares_the_queue_with_etcdctl()
    {
        Interop.Require("etcdctl");
        using Shell shell = new(Node.Endpoint);
        Shell.Job first = shell.Start($"{Lock} -- sh -c 'echo first >>order; read go; echo done >>order'");
        await shell.ReadAsync("order");
        Shell.Job second = shell.Start(
            $"ETCDCTL_API=3 etcdctl --endpoints {Node.Endpoint} --dial-timeout 60s lock job --ttl 600 -- sh -c 'sleep 1; echo etcdctl >>order'"
        );
        await QueueHasAsync(2);
        Shell.Job third = shell.Start($"{Lock} -- sh -c 'echo third $LOOM_LOCK_REVISION >>order'");
        await third.SaysAsync("waiting for the lock job");

        first.Type("\n");
        await Task.WhenAll(first.EndAsync(), second.EndAsync(), third.EndAsync());
        Assert.That(await shell.ReadAsync("order"), Is.EqualTo("first\ndone\netcdctl\nthird 4"));
    }

    [TestCase("--wait 0", "the lock job has another holder")]
    [TestCase("--wait 20ms", "the lock job was not free within 20ms")]
    [Category(Tier.Slow)]
    public async Task A_caller_that_gives_up_leaves_the_queue(string option, string problem)
    {
        await Node.Store.Leases.GrantAsync(TimeSpan.FromMinutes(10), new LeaseId(1));
        await LoomAsync("put job/1 holder --lease 1");
        CommandRun run = await LoomAsync($"lock job --ttl 600 -q {option}");
        Assert.That((run.Code, run.Error.Split('\n')[0]), Is.EqualTo((75, "error: " + problem)));
        Assert.That((await LoomAsync("get job/ --prefix --keys-only")).Output, Is.EqualTo("job/1\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Without_a_command_it_holds_until_a_signal_and_a_waiter_can_be_interrupted()
    {
        using Shell shell = new(Node.Endpoint);
        Shell.Job holder = shell.Start($"exec {Lock}");
        await holder.SaysAsync("\t2\n");
        Assert.That(await new LoomLock(Node.Store, "job").TryAcquireAsync(TimeSpan.Zero), Is.Null);
        Shell.Job waiter = shell.Start($"exec {Lock} -- echo ran");
        await waiter.SaysAsync("waiting");

        waiter.Signal("TERM");
        Assert.That(await waiter.EndAsync() with { Error = "" }, Is.EqualTo(new CommandRun(143, "", "")));
        holder.Signal("TERM");
        Assert.That((await holder.EndAsync()).Code, Is.Zero);
        await QueueHasAsync(0);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Signals_reach_the_command_and_its_children_do_not_outlive_the_lock()
    {
        using Shell shell = new(Node.Endpoint);
        Shell.Job job = shell.Start(
            $"""exec {Lock} -- sh -c 'trap "echo user" USR1; trap "exit 9" TERM; sleep 600 & echo >ready; while :; do wait; done'"""
        );
        await shell.ReadAsync("ready");
        job.Signal("USR1");
        await job.SaysAsync("user");
        job.Signal("TERM");
        Assert.That((await job.EndAsync()).Code, Is.EqualTo(9));
        await QueueHasAsync(0);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task On_a_terminal_the_command_reads_the_keyboard()
    {
        using Shell shell = new(Node.Endpoint);
        Shell.Job job = shell.StartOnTerminal($"exec {Lock} -- sh -c 'echo >ready; read word; echo got-$word'");
        await shell.ReadAsync("ready");
        job.Type("it\n");
        Assert.That((await job.EndAsync()).Output, Does.Contain("got-it"));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_lease_that_cannot_be_renewed_stops_every_process()
    {
        using Relay relay = new(Node.Endpoint);
        using Shell shell = new(relay.Endpoint);
        Shell.Job job = shell.Start($"loom lock job --ttl 15 -- {Stubborn}");
        await shell.ReadAsync("ready");
        relay.Break();
        CommandRun run = await job.EndAsync();
        Assert.That(run.Code, Is.EqualTo(76), run.Error);
        Assert.That(run.Error, Does.Contain("lock job").And.Contain("renewed"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_deleted_key_kills_every_process_at_once_even_after_a_failover()
    {
        using Relay relay = new(Node.Endpoint);
        using Shell shell = new($"{relay.Endpoint},{Node.Endpoint}");
        Shell.Job job = shell.Start($"{Lock} -- {Stubborn}");
        await shell.ReadAsync("ready");
        relay.Break();
        await LoomAsync("del job/ --prefix");
        CommandRun run = await job.EndAsync();
        Assert.That((run.Code, run.Output), Is.EqualTo((76, "")), run.Error);
        Assert.That(run.Error, Does.Contain("its key was deleted"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task If_loom_is_killed_its_command_is_killed_too()
    {
        using Shell shell = new(Node.Endpoint);
        Shell.Job job = shell.Start(
            $"exec {Lock} -- sh -c '(setsid sleep 600 &); env -i sleep 600 & echo >ready; wait'"
        );
        await shell.ReadAsync("ready");
        job.Signal("KILL");
        Assert.That((await job.EndAsync()).Code, Is.EqualTo(137));
    }

    /// <summary><c>killall -9 loom</c> and <c>pkill -9 loom</c> choose by this name, and must spare the guard.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task The_guard_does_not_share_the_name_of_loom()
    {
        using Shell shell = new(Node.Endpoint);
        shell.Start($"exec {Lock} -- sh -c 'echo $PPID >ready; read go'");
        string loom = await shell.ReadAsync("ready");
        Task<string[]> NamesAsync() =>
            Task.WhenAll(
                ProcessTable
                    .Read()
                    .All.Where(entry => $"{entry.Parent}" == loom)
                    .Select(child => File.ReadAllTextAsync($"/proc/{child.Id}/comm"))
            );

        await Wait.UntilAsync(NamesAsync, names => names.Contains("lock-guard\n"));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_command_that_ends_by_itself_may_leave_a_daemon()
    {
        using Shell shell = new(Node.Endpoint);
        CommandRun run = await shell.RunAsync(
            $"{Lock} -- sh -c '(while [ ! -e go ]; do sleep 0.1; done; echo alive) &'; touch go"
        );
        Assert.That(run, Is.EqualTo(new CommandRun(0, "alive\n", "")));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_lock_is_released_although_its_token_has_ended()
    {
        FakeTimeProvider time = new();
        SignedTokens tokens = new(TokenKey.Of("HS256", new byte[32], null), TimeSpan.FromMinutes(5), time);
        await using TestNode node = await TestNode.StartAsync(
            settings => settings with { SignedTokens = tokens },
            new LoomOptions { PasswordCost = 4 }
        );
        await node.Store.Auth.AddUserAsync("root", "pw");
        await node.Store.Auth.GrantRoleAsync("root", "root");
        await node.Store.Auth.EnableAsync();
        using Shell shell = new(node.Endpoint);
        Shell.Job job = shell.Start($"{Lock} --user root:pw -- sh -c 'read go'");

        // The watch on its own key is the holder's last call before the release.
        await Wait.UntilAsync(() => Task.FromResult(node.Store.Status.WatchCount), watches => watches == 1);
        time.Advance(TimeSpan.FromMinutes(6));
        job.Type("\n");
        Assert.That(await job.EndAsync(), Is.EqualTo(new CommandRun(0, "", "")));
        Assert.That(node.Store.Status.KeyCount, Is.Zero);
    }

    [Test]
    public async Task The_list_has_each_lock_with_its_holder_and_takes_none()
    {
        Assert.That(await LoomAsync("lock list"), Is.EqualTo(new CommandRun(0, "", "No lock is held.\n")));
        LoomLock deploy = new(Node.Store, "team/deploy", new() { TimeToLive = TimeSpan.FromMinutes(10) });
        await using LockHandle holder = await deploy.AcquireAsync();
        using CancellationTokenSource stop = new();
        Task waiter = deploy.AcquireAsync(stop.Token);
        await Node.Store.PutAsync("no/claim"u8.ToArray(), default, holder.Lease);

        CommandRun list = await Wait.UntilAsync(
            () => LoomAsync("lock list"),
            run => run.Output.EndsWith("\t1\n", StringComparison.Ordinal),
            run => run.Output
        );
        Assert.That(
            list.Output,
            Does.Match($"^team/deploy\t{holder.Lease:x16}\t{holder.FencingToken.Revision.Number}\t\\d+\t1\n$")
        );
        await stop.CancelAsync();
        await waiter.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [TestCase(0.69, false)]
    [TestCase(0.7, true)]
    public async Task The_lock_counts_as_lost_well_before_its_lease_ends(double used, bool isLost)
    {
        Assert.That(
            await new LockHold(() => used, () => null).WaitAsync(Task.CompletedTask) is not null,
            Is.EqualTo(isLost)
        );
    }

    [TestCase(0.84, 143)]
    [TestCase(0.85, 137)]
    [Category(Tier.Slow)]
    public async Task Close_to_the_end_of_the_lease_the_command_is_no_longer_asked(double used, int code)
    {
        CommandContext context = new()
        {
            Input = Stream.Null,
            Output = TextWriter.Null,
            Error = TextWriter.Null,
            Environment = new Dictionary<string, string>(),
        };
        using ProcessFamily family = new(context, "");
        using ChildProcess child = ChildProcess.Start(Executable.Find(["sleep", "600"]), [], null, context);
        family.Begin(child);
        await new LockHold(() => used, () => null).StopAsync(family);
        Assert.That(await child.Exited.WaitAsync(TimeSpan.FromMinutes(1)), Is.EqualTo(code));
    }

    [TestCase("lock job true", 2, "'true' is one argument too many")]
    [TestCase("lock job --ttl 0.5s", 2, "--ttl is '0.5s'")]
    [TestCase("lock job -- no-such-program", 127, "there is no program 'no-such-program'")]
    public async Task A_mistake_takes_no_lock(string line, int code, string problem)
    {
        CommandRun run = await LoomAsync(line);
        Assert.That((run.Code, run.Error.Split('\n')[0]), Is.EqualTo((code, "error: " + problem)));
        Assert.That(Node.Store.Status.Revision.Number, Is.EqualTo(1));
    }

    private Task<CommandRun> QueueHasAsync(int keys) =>
        Wait.UntilAsync(() => LoomAsync("get job/ --prefix --count-only"), run => run.Output == $"{keys}\n");
}
