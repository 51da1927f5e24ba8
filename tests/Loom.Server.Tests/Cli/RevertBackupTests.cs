using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: a single backup serves a revert as far as it reaches, and the revert says what it cannot know.</summary>
[Category(Tier.Slow)]
internal sealed class RevertBackupTests : WithReverts
{
    [Test]
    public async Task A_backup_brings_erased_values_back_only_if_the_operator_says_so()
    {
        await PutAsync("cards/7", "4111-1111");
        using Shell shell = new();
        await LoomAsync($"backup save {shell.At("b")}");
        await DeleteAsync("cards/7");
        await LoomAsync("erase --yes --wait 1s");
        string revert = $"revert cards/ --prefix --backup {shell.At("b")} --split --yes";

        Assert.That((await LoomAsync(revert)).Error, Does.Contain("add --with-erased"));
        Assert.That(All(), Has.None.StartsWith("cards/"));
        Assert.That((await LoomAsync(revert + " --with-erased")).Output, Does.EndWith("1 of 1 keys written\n"));
    }

    [Test]
    public async Task A_backup_serves_where_the_history_is_gone([Values] bool isEncrypted)
    {
        await AddCustomersAsync();
        await Task.WhenAll(Enumerable.Range(0, 150).Select(i => PutAsync($"customers/a{i}", "")));
        string[] before = All();
        using Shell shell = new();
        await LoomAsync($"backup key {shell.At("key")}");
        string backup = shell.At("b") + (isEncrypted ? $" --backup-key-file {shell.At("key")}" : "");
        await LoomAsync($"backup save {backup}");
        await LoomAsync("del customers/ --prefix");
        await PutAsync("customers/z", "later");
        await CompactAsync(Now);
        string revert = $"revert customers/ --prefix --backup {backup} --yes";

        Assert.That((await LoomAsync(revert)).Error, Does.Contain("add --split"));
        CommandRun run = await LoomAsync(revert + " --split --deletes");

        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(All(), Is.EqualTo(before.Append("customers/z=later")));
    }

    [Test]
    public async Task The_history_in_a_backup_has_whole_transactions_but_no_state_after_its_end()
    {
        await OpenAccountsAsync(3);
        long good = Now;
        await TransferAsync(0, 1, 10);
        using Shell shell = new();
        await LoomAsync($"backup save {shell.At("b")}");
        await CompactAsync(Now);
        await TransferAsync(1, 2, 5);
        string revert = $"revert bank/ --prefix --backup {shell.At("b")} --yes";

        Assert.That((await LoomAsync($"{revert} --at 2099-01-01T00:00Z")).Error, Does.Contain("does not reach"));
        Assert.That((await LoomAsync($"{revert} --rev {Now}")).Error, Does.Contain("does not reach"));
        revert += $" --rev {good} --until-rev {good + 1}";
        Assert.That((await LoomAsync(revert)).Error, Does.Contain("add --later revert"));
        Assert.That((await LoomAsync(revert + " --later revert")).Code, Is.Zero);
        Assert.That(Balances(), Has.All.EqualTo(100));
    }
}
