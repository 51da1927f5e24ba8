using Loom.Server.Cli;
using Loom.Server.Cli.Data;
using Loom.TestNodes;
using Loom.TestSupport;

namespace Loom.Server.Tests.Cli;

/// <summary>Goal: one command undoes a mistake, keeps indexes right, and harms nothing that it does not name.</summary>
[Category(Tier.Slow)]
internal sealed class RevertTests : WithReverts
{
    [Test]
    public async Task The_command_that_a_delete_prints_brings_a_whole_map_back_with_its_indexes_and_can_be_undone()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        string[] before = All();

        CommandRun deleted = await LoomAsync("del customers/ --prefix");
        CommandRun reverted = await FollowAsync(deleted);

        Assert.That(reverted.Output, Does.Contain("keys that come back: 2").And.EndWith("2 of 2 keys written\n"));
        Assert.That(All(), Is.EqualTo(before));
        Assert.That(await KeyByEmailAsync(map, "zoe@x"), Is.EqualTo(42));
        await FollowAsync(reverted);
        Assert.That(All(), Is.Empty);
    }

    [Test]
    public async Task Fill_keys_are_left_to_the_store_and_a_key_that_only_looks_like_one_comes_back(
        [Values] bool isDropped
    )
    {
        await PutAsync("a/~fill/00/plain", "");
        await Node.Store.PutAsync("a/users/r/ann", new Customer("Ann", "ann@x"));
        long unindexed = Now;
        string[] before = All();
        LoomMap<string, Customer> map = new(Node.Store, "a/users");
        await map.AddIndex("email", customer => customer.Email).RebuildAsync();
        Assert.That(All(), Has.Some.StartsWith("a/users/~fill/"));
        Assert.That(
            (await LoomAsync($"revert a/ --prefix --rev {unindexed} --yes")).Output,
            Does.Contain("nothing to revert")
        );

        CommandRun deleted = await LoomAsync("del a/ --prefix");
        if (isDropped)
        {
            await map.DropIndexAsync("email");
        }

        Assert.That((await FollowAsync(deleted)).Output, Does.EndWith("2 of 2 keys written\n"));
        Assert.That(All(), Is.EqualTo(before));
        Assert.That(
            await OutputAsync("find", "a/users", "--where", "Email == 'ann@x'", "--explain"),
            Does.StartWith($"index\t{(isDropped ? "none" : "email")}\nread\t1\nused\t1\n")
        );
    }

    [Test]
    public async Task A_user_with_rights_to_only_some_records_reverts_those()
    {
        LoomMap<string, Customer> map = new(Node.Store, "users");
        map.AddIndex("email", customer => customer.Email);
        await map.PutAsync("own/1", new("Ann", "ann@x"));
        long good = Now;
        EnableUsers();
        Ctl("--user root:pw role grant-permission r readwrite users/r/own/ --prefix");

        CommandRun deleted = await LoomAsync("del users/r/own/ --prefix --user ann:pw");
        string revert = $"revert users/r/own/ --prefix --rev {good} --yes --user ann:pw";
        Assert.That((await LoomAsync(revert)).Error, Does.Contain("add --outside keep"));
        CommandRun reverted = await LoomAsync(revert + " --outside keep");

        Assert.That((deleted.Output, reverted.Code), Is.EqualTo(("1\n", 0)), reverted.Error);
        Assert.That(await KeyByEmailAsync(map, "ann@x"), Is.EqualTo("own/1"));
    }

    [Test]
    public async Task A_revert_that_could_push_out_its_own_history_names_the_quota_that_it_needs()
    {
        await Node.Store.Cluster.ChangeSettingAsync("quota", "2MiB");
        for (int i = 0; i < 10; i++)
        {
            await PutAsync($"a/{i}", new string('x', 100_000));
        }

        CommandRun deleted = await LoomAsync("del a/ --prefix");
        CommandRun refused = await FollowAsync(deleted);
        Assert.That((refused.Code, All().Length), Is.EqualTo((1, 0)), refused.Error);

        CommandRun raised = await LoomAsync(refused.Error.Split("again after: loom ")[1].Split('.')[0]);
        Assert.That(raised.Code, Is.Zero, raised.Error);
        Assert.That((await FollowAsync(deleted)).Output, Does.EndWith("10 of 10 keys written\n"));
        Assert.That(Node.Store.Status.CompactRevision.Number, Is.AtMost(0));
    }

    [Test]
    public async Task One_record_is_shown_as_it_was_and_comes_back_alone()
    {
        await AddCustomersAsync();
        long good = Now;
        await LoomAsync("del customers/r/ --prefix");

        Assert.That(await OutputAsync("get", "customers", "7", "--rev", $"{good}"), Does.Contain("ann@x"));
        CommandRun reverted = await LoomAsync($"revert customers 7 --map --rev {good} --outside keep --yes");

        Assert.That(KeysOf(await OutputAsync("records", "customers")), Is.EqualTo((string[])["7"]), reverted.Error);
        Assert.That((await FollowAsync(reverted)).Output, Does.EndWith("1 of 1 keys written\n"));
    }

    [Test]
    public async Task A_name_that_matches_no_key_is_an_error(
        [Values("customers", "Customers --map", "customers 8 --map", "custommers --prefix")] string name
    )
    {
        await AddCustomersAsync();
        long good = Now;
        await LoomAsync("del customers/ --prefix");

        Assert.That((await LoomAsync($"revert {name} --rev {good} --yes")).Code, Is.EqualTo(3));
    }

    [Test]
    public async Task The_printed_undo_names_the_same_cluster_and_no_password()
    {
        await AddCustomersAsync();

        CommandRun deleted = await LoomAsync($"del customers/ --prefix --endpoints {Node.Endpoint} --user ann:secret");

        Assert.That(deleted.Error, Does.EndWith($" --endpoints {Node.Endpoint} --user ann\n"));
    }

    [Test]
    public async Task Without_consent_it_only_shows_the_changes([Values] bool isDryRun)
    {
        await PutAsync("a/changed", "old");
        await PutAsync("a/deleted", "old");
        long good = Now;
        await PutAsync("a/changed", "new");
        await DeleteAsync("a/deleted");
        await PutAsync("a/added", "new");
        long bad = Now;

        CommandRun run = await LoomAsync($"revert a/ --prefix --rev {good}{(isDryRun ? " --dry-run" : "")}");

        Assert.That((run.Code, Now), Is.EqualTo((isDryRun ? 0 : 1, bad)));
        Assert.That(
            run.Output,
            Does.Contain("come back: 1\n  a/deleted")
                .And.Contain("old value: 1\n  a/changed")
                .And.Contain("without the mistake: 1\n  a/added")
        );
    }

    [Test]
    public async Task It_goes_back_to_a_time_that_the_history_shows()
    {
        // The history shows the second in which the garbage was written, and --at means the start of that second. A write
        // in its very first millisecond has happened by then, so the test repeats the writes if that may be the case.
        await Wait.UntilAsync(async () =>
        {
            await PutAsync("a", "good");
            long nextSecond = (Milliseconds() / 1000) + 1;
            await Wait.UntilAsync(() => Milliseconds() > nextSecond * 1000);
            await PutAsync("a", "garbage");
            return Milliseconds() / 1000 == nextSecond;
        });
        string time = (await LoomAsync("history a")).Output.Split('\t')[1];

        Assert.That((await LoomAsync($"get a --at {time} --value-only")).Output, Is.EqualTo("good\n"));
        Assert.That((await LoomAsync($"revert a --at {time} --yes")).Code, Is.Zero);
        Assert.That(All(), Is.EqualTo((string[])["a=good"]));
        Assert.That((await LoomAsync("revert a --at -1h")).Error, Does.StartWith("error LOOM1012: "));

        long Milliseconds() => Node.Store.Time.GetUtcNow().ToUnixTimeMilliseconds();
    }

    [Test]
    public async Task Records_that_have_swapped_unique_values_swap_them_back_across_transactions()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        await Task.WhenAll(Enumerable.Range(5000, 600).Select(id => map.PutAsync(id, new("", $"{id}"))));
        await map.PutAsync(9999, new("Last", "last@x"));
        (long good, string[] before) = (Now, All());
        await map.PutAsync(9999, new("Last", "free"));
        await map.PutAsync(7, new("Ann", "last@x"));
        await map.PutAsync(9999, new("Last", "ann@x"));
        await Task.WhenAll(Enumerable.Range(5000, 600).Select(id => map.PutAsync(id, new("garbage", $"x{id}"))));

        CommandRun run = await LoomAsync($"revert customers --map --rev {good} --yes");

        Assert.That(run.Code, Is.Zero, run.Error);
        Assert.That(All(), Is.EqualTo(before));
    }

    [Test]
    public async Task A_record_whose_unique_value_was_taken_later_holds_back_its_transaction_unless_that_is_split()
    {
        (LoomMap<long, Customer> map, _) = await AddCustomersAsync();
        CommandRun deleted = await LoomAsync("del customers/r/ --prefix");
        await map.PutAsync(8, new("Other", "ann@x"));

        CommandRun whole = await FollowAsync(deleted);
        Assert.That((whole.Code, All().Length), Is.EqualTo((4, 1)));
        Assert.That(whole.Error, Does.Contain("unique value").And.Contain("add --split"));
        CommandRun run = await FollowAsync(deleted, "--split");

        Assert.That(
            (run.Code, await map.GetAsync(7), (await map.GetAsync(42))!.Name),
            Is.EqualTo((4, (Customer?)null, "Zoë"))
        );
        Assert.That(run.Error, Does.Contain("1 keys are not reverted"));
    }

    [Test]
    public async Task A_record_comes_back_into_an_index_that_is_newer_than_the_mistake()
    {
        (LoomMap<long, Customer> old, _) = await AddCustomersAsync();
        long good = Now;
        await old.DeleteAsync(7);
        LoomMap<long, Customer> map = new(Node.Store, "customers");
        map.AddIndex("email", customer => customer.Email, unique: true);
        LoomIndex byName = map.AddIndex("name", customer => customer.Name, unique: true);
        await byName.RebuildAsync();
        await map.PutAsync(8, new("Bob", "bob@x"));

        CommandRun run = await LoomAsync($"revert customers --map --rev {good} --until-rev {good + 1} --yes");

        QueryExplanation found = await map.Where(customer => customer.Name == "Ann").ExplainAsync();
        Assert.That((found.IndexName, found.RecordsUsed), Is.EqualTo(("name", 1L)), run.Error);
    }

    [Test]
    public async Task A_large_delete_asks_on_a_terminal([Values("y", "")] string answer)
    {
        await Task.WhenAll(Enumerable.Range(0, 100).Select(i => PutAsync($"a/{i}", "")));
        using Shell shell = new(Node.Endpoint);

        Shell.Job job = shell.StartOnTerminal("loom del a/ --prefix");
        await job.SaysAsync("Delete 100 keys?");
        job.Type(answer + "\n");
        await job.EndAsync();

        Assert.That(All(), Has.Length.EqualTo(answer == "y" ? 0 : 100));
    }

    [Test]
    public async Task A_key_expires_afterwards_only_if_it_did_before()
    {
        LeaseId lease = (await Node.Store.Leases.GrantAsync(TimeSpan.FromHours(1))).Id;
        await Node.Store.PutAsync("k/permanent", "same");
        await Node.Store.PutAsync("k/lock"u8.ToArray(), "holder"u8.ToArray(), lease);
        long good = Now;
        await Node.Store.PutAsync("k/permanent"u8.ToArray(), "same"u8.ToArray(), lease);
        await Node.Store.PutAsync("k/lock", "garbage");

        await LoomAsync($"revert k/ --prefix --rev {good} --yes");
        await Node.Store.Leases.RevokeAsync(lease);

        Assert.That(All(), Is.EqualTo((string[])["k/permanent=same"]));
    }

    [Test]
    public async Task No_index_keeps_the_old_value_of_a_corrected_record()
    {
        _ = await AddCustomersAsync();
        Assert.That(All(), Has.Some.Contains("ann@x"));

        await CorrectAsync("customers", "7", "{}");

        Assert.That(All(), Has.None.Contains("ann@x"));
        Assert.That((await MapAsync("find", "customers", "--where", "Email == 'ann@x'")).Output, Is.Empty);
    }

    [TestCase("-1h", 0, "2026-12-24T09:00:00Z")]
    [TestCase("9:05", 0, "2026-12-24T09:05:00Z")]
    [TestCase("14:05", 0, "2026-12-23T14:05:00Z")]
    [TestCase("10:30:15+01:00", 1, "2026-12-24T09:30:15Z")]
    [TestCase("2026-12-01 08:00:00Z", 1, "2026-12-01T08:00:00Z")]
    [TestCase("09:05", 1, "write 09:05Z or 09:05+01:00")]
    [TestCase("2026-12-01T08:00", 1, "write 2026-12-01T08:00Z or 2026-12-01T08:00+01:00")]
    public void A_time_is_the_last_one_of_its_kind_and_is_refused_if_its_zone_is_in_doubt(
        string text,
        int zone,
        string expected
    )
    {
        DateTimeOffset now = new DateTimeOffset(2026, 12, 24, 10, 0, 0, TimeSpan.Zero).ToOffset(
            TimeSpan.FromHours(zone)
        );
        try
        {
            Assert.That(MomentOptions.Text(MomentOptions.Parse("--at", text, now)), Is.EqualTo(expected));
        }
        catch (CommandException refusal)
        {
            Assert.That(refusal.Fix, Is.EqualTo(expected));
        }
    }
}
