using Loom.Core.Records;
using Loom.Core.Runtime;
using Loom.Store.Rules;
using Loom.TestNodes;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Queries;

/// <summary>Goal: the query of a transaction conflicts with each change that matches it, and with no other (rule X1).</summary>
[OnEachStore]
internal sealed class QueryConflictTests
{
    private static readonly Dictionary<string, Func<LoomQuery<int, User>, Task>> Queries = new()
    {
        ["any"] = users => users.AnyAsync(one => one.Email == "new"),
        ["count"] = users => users.CountAsync(one => one.Age > 5),
        ["oldest"] = users => users.Where(one => one.Email != "").OrderByDescending(one => one.Age).FirstAsync(),
        ["top"] = users => users.OrderByDescending(one => one.Age).Take(2).ToListAsync(),
        ["first"] = users => users.FirstAsync(one => one.Age % 3 == 2),
        ["stream"] = users => users.Where(one => one.Age % 2 == 0).AsAsyncEnumerable().CountAsync().AsTask(),
    };

    private static readonly Dictionary<string, Func<LoomMap<int, User>, Task>> Changes = new()
    {
        ["rename 1"] = users => users.PutAsync(1, new("other", 1)),
        ["delete 1"] = users => users.DeleteAsync(1),
        ["insert a child"] = users => users.PutAsync(99, new("child", 5)),
        ["insert the address"] = users => users.PutAsync(99, new("new", 1)),
        ["give 1 the address"] = users => users.PutAsync(1, new("new", 1)),
        ["delete 0"] = users => users.DeleteAsync(0),
        ["delete 8"] = users => users.DeleteAsync(8),
        ["make 8 young"] = users => users.PutAsync(8, new("u8", 1)),
        ["make 1 old"] = users => users.PutAsync(1, new("u1", 50)),
        ["delete 9"] = users => users.DeleteAsync(9),
        ["damage 1"] = users =>
            users.Store.PutAsync(new PutOperation(users.Layout.KeyOf(users.Layout.IdOf(1)), "{"u8.ToArray())),
    };

    [TestCase("any", "rename 1", 1)]
    [TestCase("any", "delete 1", 1)]
    [TestCase("any", "insert a child", 1)]
    [TestCase("any", "insert the address", 2)]
    [TestCase("any", "give 1 the address", 2)]
    [TestCase("any", "damage 1", 2)]
    [TestCase("count", "delete 1", 1)]
    [TestCase("count", "insert a child", 1)]
    [TestCase("count", "delete 8", 2)]
    [TestCase("count", "make 8 young", 2)]
    [TestCase("count", "make 1 old", 2)]
    [TestCase("oldest", "delete 8", 1)]
    [TestCase("oldest", "delete 9", 2)]
    [TestCase("oldest", "make 1 old", 2)]
    [TestCase("top", "insert a child", 1)]
    [TestCase("top", "delete 1", 1)]
    [TestCase("top", "make 8 young", 2)]
    [TestCase("top", "make 1 old", 2)]
    [TestCase("first", "insert a child", 1)]
    [TestCase("first", "delete 8", 1)]
    [TestCase("first", "make 1 old", 2)]
    [TestCase("stream", "rename 1", 1)]
    [TestCase("stream", "delete 0", 2)]
    [TestCase("stream", "delete 8", 2)]
    [CountsRuns]
    public async Task The_function_runs_again_only_if_a_change_matches(string query, string change, int runs)
    {
        // With this memory, the stream takes a pass for each row.
        QueryMemory.InTests.Value = new(query == "stream" ? 2 << 10 : 1 << 20);
        LoomMap<int, User> users = await FillAsync(10);
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            t.Put(users, 50, new("mine", 3));
            if (++ran == 1)
            {
                await Queries[query](t.Query(users));
                Outside(() => Changes[change](users));
            }
        });

        Assert.That(ran, Is.EqualTo(runs));
    }

    [Test]
    [CountsRuns]
    public async Task A_query_through_an_index_commits_although_other_records_of_its_range_keep_changing()
    {
        LoomMap<int, User> users = await FillAsync(10, hasIndex: true);
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            if (!await t.Query(users).AnyAsync(one => one.Age < 5 && one.Email == "new"))
            {
                t.Insert(users, 50, new("new", 3));
            }

            ran++;
            Outside(() => users.PutAsync(1, new($"other{ran}", 1)));
        });

        Assert.That((ran, await users.GetAsync(50)), Is.EqualTo((2, new User("new", 3))));
    }

    [TestCase("ties")]
    [TestCase("start")]
    [CountsRuns]
    public async Task A_record_that_an_index_reads_and_the_query_drops_conflicts_only_once(string kind)
    {
        LoomMap<int, User> users = SuiteStore.Open().Map<int, User>("users");
        users.AddIndex("email", one => one.Email);
        await users.FillAsync(new User("ann", 1), new("ann", 2), new("Ann", 3));
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            int found =
                kind == "ties"
                    ? (await t.Query(users).OrderBy(one => one.Email).ThenBy(one => one.Age).FirstAsync()).Age
                    : await t.Query(users).CountAsync(one => one.Email.StartsWith("An"));
            t.Put("found", found);
            ran++;
            Outside(() => users.PutAsync(1, new("ann", 10 + ran)));
        });

        Assert.That((ran, await users.Store.GetAsync<int>("found")), Is.EqualTo((2, 1)));
    }

    [TestCase(400, 1)]
    [TestCase(5000, 2)]
    [CountsRuns]
    public async Task A_long_list_commits_although_other_records_keep_changing(int length, int runs)
    {
        LoomMap<int, User> users = await FillAsync(10);
        string[] wanted = ["u7", .. Enumerable.Range(0, length).Select(i => $"{i:d36}")];
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            t.Put("found", await t.Query(users).CountAsync(one => wanted.Contains(one.Email)));
            ran++;
            Outside(() => users.PutAsync(1, new($"other{ran}", 1)));
        });

        Assert.That((ran, await users.Store.GetAsync<int>("found")), Is.EqualTo((runs, 1)));
    }

    [Test]
    [CountsRuns]
    public async Task A_long_list_with_many_results_commits_in_its_second_run()
    {
        LoomMap<int, User> users = SuiteStore.Open().Map<int, User>("users");
        string[] emails = [.. Enumerable.Range(0, 2500).Select(i => $"{i:d80}")];
        await users.FillAsync(emails.Select(email => new User(email, 1)));
        ScanStep.RecordsInStep.Value = 300;
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            t.Put("found", (await t.Query(users).Where(one => emails.Contains(one.Email)).ToListAsync()).Count);
            ran++;
            Outside(() => users.PutAsync(-1, new($"other{ran}", 1)));
        });

        Assert.That((ran, await users.Store.GetAsync<int>("found")), Is.EqualTo((2, emails.Length)));
    }

    [Test]
    [CountsRuns]
    public async Task Many_matches_commit_in_their_second_run_although_other_records_keep_changing()
    {
        LoomMap<int, User> users = await FillAsync(TransactionScan.FewRecords + 10);
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            t.Put("found", await t.Query(users).CountAsync(one => one.Age > 1));
            ran++;
            Outside(() => users.PutAsync(1, new($"other{ran}", 1)));
        });

        Assert.That((ran, await users.Store.GetAsync<int>("found")), Is.EqualTo((2, TransactionScan.FewRecords + 8)));
    }

    [Test]
    [CountsRuns]
    public async Task A_long_read_through_an_index_goes_on_in_the_store()
    {
        LoomMap<int, User> users = await FillAsync(3 * TransactionScan.FewRecords, hasIndex: true);
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            t.Put("found", await t.Query(users).CountAsync(one => one.Age >= 0 && one.Email == "u7"));
            ran++;
            Outside(() => users.PutAsync(2999, new($"other{ran}", 2999)));
        });

        Assert.That((ran, await users.Store.GetAsync<int>("found")), Is.EqualTo((1, 1)));
    }

    [Test]
    [CountsRuns]
    public async Task More_matches_than_have_a_condition_of_their_own_are_still_protected([Values] bool isCounted)
    {
        LoomMap<int, User> users = await FillAsync(TransactionScan.FewRecords + 10);
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            LoomQuery<int, User> named = t.Query(users).Where(one => one.Email != "");
            t.Put("found", isCounted ? await named.CountAsync() : (await named.KeysAsync()).Count);
            if (++ran == 1)
            {
                Outside(() => users.DeleteAsync(TransactionScan.FewRecords + 5));
            }
        });

        Assert.That(await users.Store.GetAsync<int>("found"), Is.EqualTo(TransactionScan.FewRecords + 9));
    }

    [Test]
    public async Task Of_many_sign_ups_with_one_address_only_one_succeeds()
    {
        LoomMap<int, User> users = await FillAsync(10);

        await Task.WhenAll(
            Enumerable
                .Range(100, 24)
                .Select(id =>
                    Task.Run(() =>
                        users.Store.CommitAsync(async t =>
                        {
                            string email = $"new{id % 3}";
                            if (!await t.Query(users).AnyAsync(one => one.Email == email))
                            {
                                t.Insert(users, id, new(email, 1));
                            }
                        })
                    )
                )
        );

        Assert.That(
            await users.Where((id, _) => id >= 100).Select(one => one.Email).ToListAsync(),
            Is.EquivalentTo(["new0", "new1", "new2"])
        );
    }

    [Test]
    [CountsRuns]
    public async Task More_queries_than_have_a_condition_of_their_own_are_still_protected()
    {
        LoomMap<int, User> users = await FillAsync(10);
        int ran = 0;

        await users.Store.CommitAsync(async t =>
        {
            for (int i = 0; i < 40; i++)
            {
                string email = $"new{i}";
                t.Put($"has/{i}", await t.Query(users).AnyAsync(one => one.Email == email));
            }

            if (++ran == 1)
            {
                Outside(() => users.PutAsync(99, new("new39", 1)));
            }
        });

        Assert.That(await users.Store.GetAsync<bool>("has/39"), Is.True);
    }

    [Test]
    public async Task A_record_that_a_query_has_returned_keeps_its_lease_when_it_is_put()
    {
        LoomMap<int, User> users = await FillAsync(3);
        await users.PutAsync(7, new("brief", 7), TimeSpan.FromHours(1));

        await users.Store.CommitAsync(async t =>
            t.Put(users, 7, await t.Query(users).SingleAsync(one => one.Email == "brief") with { Age = 8 })
        );

        KeyValue stored = (await users.Store.GetAsync(users.Layout.KeyOf(users.Layout.IdOf(7))))!;
        Assert.That(stored.Lease, Is.Not.EqualTo(LeaseId.None));
    }

    private static async Task<LoomMap<int, User>> FillAsync(int count, bool hasIndex = false)
    {
        LoomMap<int, User> users = SuiteStore.Open().Map<int, User>("users");
        if (hasIndex)
        {
            users.AddIndex("age", one => one.Age);
        }

        await users.FillAsync(Enumerable.Range(0, count).Select(i => new User($"u{i}", i)));
        return users;
    }

    private sealed record User(string Email, int Age);
}
