using System.Text;
using Loom.Server.Cli;
using Loom.Server.Errors;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: <c>loom user</c>, <c>role</c>, <c>auth</c>, <c>compact</c> and <c>alarm</c> do what they say.</summary>
[TestFixture]
[Category(Tier.Slow)]
internal sealed class AccessCommandsTests : WithNode
{
    [Test]
    public async Task A_permission_is_shown_as_it_was_granted_and_can_be_revoked_so()
    {
        await SaysAsync("role add r", "OK\n");
        foreach (string keys in (string[])["k", "a b5", "p/ --prefix", "m --from-key", "'' --prefix"])
        {
            string typed = keys.Replace("''", "", StringComparison.Ordinal);
            await SaysAsync($"role grant r write {typed}", "OK\n");
            await SaysAsync("role show r", $"r\twrite\t{keys}\n");
            await SaysAsync($"role revoke r {typed}", "OK\n");
            await SaysAsync("role show r", "r\tnone\t\n");
        }

        Assert.That((await LoomAsync("role revoke r k")).Error, Does.Contain("LOOM1064"));
        Assert.That((await LoomAsync("role grant r all k")).Code, Is.EqualTo(ExitCode.Usage));
    }

    [Test]
    public async Task A_user_may_do_what_the_roles_permit()
    {
        await PutAsync("a/1", "x");
        foreach (
            string line in (string[])
                ["user add ann:p:w", "role add r", "role grant r read a/ --prefix", "user grant ann r"]
        )
        {
            await SaysAsync(line, "OK\n");
        }

        await SaysAsync("auth status -o json", """{"format":1,"enabled":false}""" + "\n");
        Assert.That(
            (await WithInputAsync("auth enable", "secret\n")).Output,
            Is.EqualTo("authentication is enabled\n")
        );
        Assert.That((await LoomAsync("get a/1")).Error, Does.Contain("LOOM1050"));
        await SaysAsync("--user ann:p:w get a/1", "a/1\tx\n");
        Assert.That((await LoomAsync("--user ann:p:w put a/1 y")).Error, Does.Contain("LOOM1066"));
        Assert.That((await LoomAsync("--user ann:p:w user grant ann root")).Error, Does.Contain("LOOM1066"));
        await SaysAsync(
            "--user ann:p:w user show ann -o json",
            """{"format":1,"name":"ann","roles":[{"name":"r","permissions":[{"access":"read","range":"prefix","key":"a/"}]}]}"""
                + "\n"
        );

        const string Root = "--user root:secret ";
        Assert.That((await WithInputAsync(Root + "auth enable", "other\n")).Error, Does.Contain("is not changed"));
        await SaysAsync(Root + "user show root", "root\treadwrite\t'' --prefix\n");
        await SaysAsync(Root + "user revoke ann r", "OK\n");
        Assert.That((await LoomAsync("--user ann:p:w get a/1")).Error, Does.Contain("LOOM1066"));
        await SaysAsync(Root + "user remove ann -o json", """{"format":1,"change":"remove","user":"ann"}""" + "\n");
        await SaysAsync(Root + "role remove r", "OK\n");
        await SaysAsync(Root + "auth disable", "authentication is disabled\n");
        await SaysAsync("user list", "root\n");
        await SaysAsync("role list -o json", """{"format":1,"roles":[]}""" + "\n");
    }

    [TestCase("user add ann", "", "is empty")]
    [TestCase("user add ann:", "", "is empty")]
    [TestCase("user add ann", "one\ntwo\n", "more than one line")]
    [TestCase("user add ann:pw --no-password", "", "exclude each other")]
    [TestCase("auth enable", "\n", "is empty")]
    [TestCase("auth enable --no-password", "", "would lock you out")]
    public async Task A_doubtful_password_adds_no_user(string line, string input, string told)
    {
        CommandRun run = await WithInputAsync(line, input);
        Assert.That(run.Code, Is.EqualTo(ExitCode.Usage));
        Assert.That(run.Error, Does.Contain(told));
        await SaysAsync("user list", "");
        await SaysAsync("auth status", "authentication is disabled\n");
    }

    [Test]
    public async Task A_terminal_is_asked_for_the_callers_password_and_twice_for_the_new_one()
    {
        await WithInputAsync("auth enable", "old");
        const string Line = "--user root user passwd root";
        Assert.That((await WithInputAsync(Line, null, "old", "new", "nwe")).Error, Does.Contain("passwords differ"));
        Assert.That((await WithInputAsync(Line, null, "old", "new", "new")).Output, Is.EqualTo("OK\n"));
        await SaysAsync("--user root:new user list", "root\n");
    }

    [Test]
    public async Task A_password_that_is_not_set_is_never_passed_over_in_silence()
    {
        await SaysAsync("user add robot --no-password", "OK\n");
        CommandRun refused = await WithInputAsync("user passwd robot", "secret");
        Assert.That((refused.Code, refused.Output), Is.EqualTo((ExitCode.Failure, "")));
        Assert.That(refused.Error, Does.StartWith("error LOOM1068: "));

        // The line on standard input may be the next command of a script.
        await SaysAsync("user add root:mine", "OK\n");
        Assert.That((await WithInputAsync("auth enable -q", "echo done")).Error, Does.Contain("is not changed"));
        await SaysAsync("--user root:mine auth status", "authentication is enabled\n");
    }

    [Test]
    public async Task A_grant_that_replaces_another_says_so()
    {
        await SaysAsync("role add r", "OK\n");
        Assert.That((await LoomAsync("role grant r read k")).Error, Is.Empty);
        Assert.That((await LoomAsync("role grant r write k")).Error, Does.Contain("write replaces read"));
    }

    [Test]
    public async Task The_verbs_of_etcdctl_are_aliases()
    {
        await SaysAsync("user add get --no-password", "OK\n");
        await SaysAsync("user grant-role get root", "OK\n");
        CommandRun run = await LoomAsync("--password get --user get user get get");
        Assert.That(run.Output, Is.EqualTo("root\treadwrite\t'' --prefix\n"), run.Error);
        Assert.That(run.Error, Is.Empty);
        string[] lines =
        [
            "role add r",
            "role grant-permission r read k",
            "role get r",
            "role revoke-permission r k",
            "role delete r",
            "user revoke-role get root",
            "user delete get",
            "put k v",
            "compaction 2",
        ];
        foreach (string line in lines)
        {
            Assert.That((await LoomAsync(line)).Code, Is.Zero, line);
        }
    }

    [Test]
    public async Task Compact_drops_only_the_history_that_it_is_told_to()
    {
        foreach (string value in (string[])["2", "3", "4"])
        {
            await PutAsync("a", value);
        }

        foreach (string wrong in (string[])["compact", "compact 0", "compact 3 --all"])
        {
            Assert.That((await LoomAsync(wrong)).Code, Is.EqualTo(ExitCode.Usage), wrong);
        }

        await SaysAsync("compact 3", "compacted revision 3\n");
        await SaysAsync("get a --rev 3", "a\t3\n");
        Assert.That((await LoomAsync("get a --rev 2")).Error, Does.Contain("LOOM1012"));
        Assert.That((await LoomAsync("compact 3")).Error, Does.Contain("LOOM1012"));
        await SaysAsync("compact --all", "compacted revision 4\n");
        await SaysAsync("compact --all -o json", """{"format":1,"compacted_revision":4}""" + "\n");
        Assert.That((await LoomAsync("get a --rev 3")).Error, Does.Contain("LOOM1012"));
    }

    [Test]
    public async Task Disarming_one_kind_of_alarm_leaves_the_other()
    {
        await Node.Store.Maintenance.RaiseAlarmAsync(AlarmKind.NoSpace, new MemberId(0x71));
        await Node.Store.Maintenance.RaiseAlarmAsync(AlarmKind.Corrupt, new MemberId(0x72));
        await SaysAsync("alarm disarm NOSPACE", "NOSPACE\t71\n");
        await SaysAsync(
            "alarm list -o jsonl",
            """{"format":1,"kind":"CORRUPT","member_id":"72","member":null}""" + "\n"
        );
        await SaysAsync("alarm disarm", "CORRUPT\t72\n");
        await SaysAsync("alarm list", "");
    }

    private async Task SaysAsync(string line, string output)
    {
        CommandRun run = await LoomAsync(line);
        Assert.That((run.Code, run.Output), Is.EqualTo((0, output)), $"{line}: {run.Error}");
    }

    /// <summary>Without input, a terminal's user types these secrets in turn.</summary>
    private async Task<CommandRun> WithInputAsync(string line, string? input, params string[] typed)
    {
        using StringWriter output = new(),
            error = new();
        Queue<string> secrets = new(typed);
        CommandContext context = new()
        {
            Input = new MemoryStream(Encoding.UTF8.GetBytes(input ?? "")),
            Output = output,
            Error = error,
            Environment = new Dictionary<string, string> { ["LOOM_ENDPOINTS"] = Node.Endpoint },
            IsInputRedirected = input is not null,
            AskSecret = _ => secrets.Dequeue(),
        };
        int code = await LoomCommandLine.RunAsync(
            ["--timeout", "60s", .. line.Split(' ')],
            context,
            [],
            CancellationToken.None
        );
        return new(code, output.ToString(), error.ToString());
    }
}
