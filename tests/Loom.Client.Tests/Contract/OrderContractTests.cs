namespace Loom.Client.Tests.Contract;

/// <summary>Goal: the typed writes of one key apply in the order of their calls. Method: start all, and then await them.</summary>
internal sealed class OrderContractTests(StoreKind kind) : ContractFixture(kind)
{
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    [Test]
    public async Task A_later_write_passes_no_update()
    {
        await Task.WhenAll(
            Store.PutAsync(Prefix + "a", "0", Hour).AsTask(),
            Store.UpdateAsync<string>(Prefix + "a", _ => "1").AsTask(),
            Store.PutAsync(Prefix + "a", "2").AsTask(),
            Store.IncrementAsync(Prefix + "n", 1).AsTask(),
            Store.DeleteAsync(Prefix + "n").AsTask()
        );

        Assert.That(await Store.GetAsync<string>(Prefix + "a"), Is.EqualTo("2"));
        Assert.That(await Store.GetAsync(Prefix + "n"), Is.Null);
    }

    [Test]
    public async Task A_later_write_passes_none_whose_fence_still_checks_its_epoch([Values] bool adds)
    {
        Revision claimed = await Store.PutAsync(Prefix + "claim", 1);
        FencedStore fenced = new(Store, new FencingToken((await Store.GetInfoAsync()).Epoch, claimed, Key("claim")));

        await Task.WhenAll(
            adds ? fenced.IncrementAsync(Prefix + "n", 1).AsTask() : fenced.PutAsync(Prefix + "n", 1).AsTask(),
            Store.PutAsync(Prefix + "n", 5).AsTask()
        );

        Assert.That(await Store.GetAsync<int>(Prefix + "n"), Is.EqualTo(5));
    }

    [Test]
    public async Task Each_write_of_a_record_sees_the_one_before([Values] bool hasIndex)
    {
        LoomMap<int, string> map = Store.Map<int, string>(Prefix + "records");
        if (hasIndex)
        {
            map.AddIndex("text", text => text);
        }

        await map.PutAsync(1, "old");
        Task<bool> deleted = map.DeleteAsync(1).AsTask();
        Task<Revision?> created = map.PutIfUnchangedAsync(1, "a", default).AsTask();
        Task<string?> updated = map.UpdateAsync(1, old => old + "b").AsTask();
        await map.PutAsync(1, "last");

        Assert.That((await deleted, await created is not null, await updated), Is.EqualTo((true, true, "ab")));
        Assert.That(await map.GetAsync(1), Is.EqualTo("last"));
    }

    [Test]
    public async Task An_application_that_finds_the_definition_of_a_newer_one_keeps_its_order()
    {
        LoomMap<int, string> newer = Store.Map<int, string>(Prefix + "versions");
        newer.SetVersion(2, (_, _) => "");
        await newer.PutAsync(0, "new");
        LoomMap<int, string> older = Store.Map<int, string>(Prefix + "versions");

        Task[] puts = [.. Enumerable.Range(0, 10).Select(i => older.PutAsync(1, $"{i}").AsTask())];
        string? last = await older.UpdateAsync(1, old => old + "!");
        await Task.WhenAll(puts);

        Assert.That((last, await older.GetAsync(1)), Is.EqualTo(("9!", "9!")));
    }

    [Test]
    public async Task A_commit_that_deletes_a_prefix_passes_no_put_that_waits_for_its_lease()
    {
        Task put = Store.PutAsync(Prefix + "p/a", "0", Hour + Hour).AsTask();
        await Store.CommitAsync(t => t.Add(new DeleteOperation(KeyRange.Prefix(Prefix + "p/"))));
        await put;

        Assert.That(await Store.GetAsync(Prefix + "p/a"), Is.Null);
    }
}
