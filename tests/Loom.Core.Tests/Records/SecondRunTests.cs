using Loom.Testing;
using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>The test store runs each transaction's function twice, so that a test fails where a conflict would make it.</summary>
[Needs(Need.OwnStore)]
internal sealed class SecondRunTests
{
    [Test]
    public async Task An_effect_outside_of_the_transaction_shows_twice_and_its_writes_once()
    {
        // sample: twice
        await using LoomTestStore test = new();
        List<string> mails = [];
        await test.Store.CommitAsync(async t =>
        {
            t.Put("orders", await t.GetAsync<int>("orders") + 1);
            mails.Add("Thank you!"); // a bug: this belongs after the commit, or in a job
        });

        Assert.That(await test.Store.GetAsync<int>("orders"), Is.EqualTo(1));
        Assert.That(mails, Has.Count.EqualTo(2));
        // end
    }

    [TestCase(true, 2)]
    [TestCase(false, 1)]
    public async Task Each_kind_of_function_follows_the_setting_in_each_process(bool isOn, int runsOfEach)
    {
        await using LoomTestStore test = new() { RunsTransactionsTwice = isOn };
        LoomStore store = test.StartProcess().Store;
        LoomMap<int, int> numbers = store.Map<int, int>("numbers");
        await numbers.PutAsync(1, 0);
        int runs = 0;
        int Next(int old)
        {
            runs++;
            return old + 1;
        }

        await store.CommitAsync(t => t.Put("blind", Next(0)));
        await store.CommitAsync(async t => Next(await t.GetAsync<int>("blind")));
        await store.UpdateAsync<int>("blind", Next);
        await numbers.UpdateAsync(1, Next);
        await numbers.UpdateInStepsAsync(Next, name: "next");

        Assert.That(runs, Is.EqualTo(5 * runsOfEach));
        Assert.That((await store.GetAsync<int>("blind"), await numbers.GetAsync(1)), Is.EqualTo((2, 2)));
    }

    [TestCase(true, 2)]
    [TestCase(false, 1)]
    public async Task A_cluster_has_the_same_setting(bool isOn, int expected)
    {
        await using LoomTestCluster cluster = new() { RunsTransactionsTwice = isOn };
        int runs = 0;

        await cluster["west"].CommitAsync(t => t.Put("runs", ++runs));

        Assert.That(await cluster["east"].GetAsync<int>("runs"), Is.EqualTo(expected));
    }
}
