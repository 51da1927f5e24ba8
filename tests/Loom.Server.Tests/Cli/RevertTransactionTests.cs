using System.Text.Json;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: a revert takes back whole transactions, or changes nothing until the operator has chosen.</summary>
[Category(Tier.Slow)]
internal sealed class RevertTransactionTests : WithReverts
{
    // With 100, the receiver spends just what it got, and so has its old balance again.
    [TestCase(50, "", 1, "0 150 150 90 110")]
    [TestCase(100, "", 1, "0 100 200 90 110")]
    [TestCase(50, " --later revert", 0, "100 100 100 100 100")]
    [TestCase(50, " --later keep", 4, "0 150 150 100 100")]
    [TestCase(50, " --later keep --split", 4, "100 150 150 100 100")]
    public async Task A_transfer_that_has_built_on_a_wrong_one_needs_a_choice(
        int paid,
        string choice,
        int code,
        string balances
    )
    {
        await OpenAccountsAsync(5);
        long good = Now;
        await TransferAsync(0, 1, 100);
        await TransferAsync(3, 4, 10);
        string revert = $"revert bank/ --prefix --rev {good} --until-rev {Now} --yes{choice}";
        await TransferAsync(1, 2, paid);

        CommandRun first = await LoomAsync(revert);
        long afterFirst = Now;
        CommandRun second = await LoomAsync(revert);

        Assert.That((first.Code, string.Join(' ', Balances())), Is.EqualTo((code, balances)), first.Error);
        Assert.That((second.Code, Now), Is.EqualTo((code, afterFirst)), second.Error);
    }

    [Test]
    public async Task The_list_names_every_key()
    {
        await OpenAccountsAsync(30);
        CommandRun deleted = await LoomAsync("del bank/ --prefix");

        CommandRun text = await FollowAsync(deleted, "--dry-run --list");
        using JsonDocument json = JsonDocument.Parse((await FollowAsync(deleted, "--dry-run --list -o json")).Output);

        Assert.That(text.Output.Split('\n'), Has.Exactly(30).StartsWith("  bank/"));
        Assert.That(json.RootElement.GetProperty("keys").GetArrayLength(), Is.EqualTo(30));
    }

    [TestCase("", 1, "90 110")]
    [TestCase(" --outside revert", 0, "100 100")]
    [TestCase(" --outside keep", 0, "100 110")]
    public async Task A_transaction_that_has_also_written_other_keys_needs_a_choice(
        string choice,
        int code,
        string balances
    )
    {
        await OpenAccountsAsync(2);
        await TransferAsync(0, 1, 10);

        CommandRun run = await LoomAsync($"revert bank/0000 --rev {Now - 1} --yes{choice}");

        Assert.That((run.Code, string.Join(' ', Balances())), Is.EqualTo((code, balances)), run.Error);
    }

    [Test]
    public async Task A_right_transfer_between_two_wrong_ones_is_not_overwritten()
    {
        await OpenAccountsAsync(3);
        string revert = $"revert bank/0000 --rev {Now} --outside revert --yes";
        await TransferAsync(0, 1, 10);
        await TransferAsync(1, 2, 20);
        await TransferAsync(0, 1, 10);

        Assert.That((await LoomAsync(revert)).Error, Does.Contain("add --later"));
        Assert.That(Balances(), Is.EqualTo((int[])[80, 100, 120]));
    }

    [Test]
    public async Task A_key_that_was_written_again_and_rightly_deleted_stays_deleted()
    {
        await OpenAccountsAsync(2);
        CommandRun deleted = await LoomAsync("del bank/ --prefix");
        await PutAsync("bank/0000", "7");
        await DeleteAsync("bank/0000");

        Assert.That((await FollowAsync(deleted)).Code, Is.EqualTo(1));
        Assert.That((await FollowAsync(deleted, "--later keep --split")).Code, Is.EqualTo(4));
        Assert.That(All(), Is.EqualTo((string[])["bank/0001=100"]));
    }

    [Test]
    public async Task The_undo_of_deletes_keeps_the_puts_between_them_and_skips_keys_that_are_back()
    {
        await OpenAccountsAsync(3);
        long good = Now;
        await DeleteAsync("bank/0000");
        await PutAsync("bank/new", "7");
        await LoomAsync("del bank/0 --prefix");
        string revert = $"revert bank/ --prefix --rev {good} --until-rev {Now} --deletes --yes";
        await PutAsync("bank/0001", "100");

        Assert.That((await LoomAsync(revert)).Code, Is.Zero);
        Assert.That(Balances(), Is.EqualTo((int[])[100, 100, 100, 7]));
    }

    [Test]
    public async Task A_group_that_is_too_large_for_one_transaction_goes_back_only_if_it_may_be_split()
    {
        const int Keys = 12;
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(i => PutAsync($"bank/{i:D4}", new string('x', 1_000_000))));
        string[] before = All();
        string revert = $"revert bank/ --prefix --rev {Now} --yes";
        await OpenAccountsAsync(Keys);

        Assert.That((await LoomAsync(revert)).Error, Does.Contain("add --split"));
        Assert.That(Balances(), Has.All.EqualTo(100));
        Assert.That((await LoomAsync(revert + " --split")).Code, Is.Zero);
        Assert.That(All().SequenceEqual(before));
    }

    // The two accounts of a transfer lie far apart, so a revert in key order would put them into different steps.
    [TestCase("revert")]
    [TestCase("keep", Category = Tier.Full)]
    public async Task A_bank_under_load_has_its_sum_at_every_revision(string later)
    {
        const int Pairs = 400;
        const int BusyPairs = 40;
        await OpenAccountsAsync(2 * Pairs);
        long good = Now;
        for (int pair = 0; pair < Pairs; pair++)
        {
            await TransferAsync(pair, pair + Pairs, 10);
        }

        long bad = Now;
        using CancellationTokenSource stop = new();
        Task load = Parallel.ForAsync(0, 2, async (seed, _) =>
        {
            Random random = new(seed);
            while (!stop.IsCancellationRequested)
            {
                await TransferAsync(Pairs + random.Next(BusyPairs), random.Next(BusyPairs), 1);
            }
        });
        await Wait.UntilAsync(() => Now > bad);

        CommandRun run = await LoomAsync($"revert bank/ --prefix --rev {good} --until-rev {bad} --later {later} --yes");
        await stop.CancelAsync();
        await load;

        Assert.That(Balances()[BusyPairs..Pairs], Has.All.EqualTo(100), run.Error);
        Assert.That(run.Code, later == "keep" ? Is.EqualTo(4) : Is.AnyOf(0, 4), run.Error);
        for (long revision = bad; revision <= Now; revision++)
        {
            Assert.That(Balances(revision).Sum(), Is.EqualTo(200 * Pairs), $"revision {revision}");
        }
    }
}
