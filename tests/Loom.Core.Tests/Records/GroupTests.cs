using Loom.Core.Model;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Goal: transactions that meet on a key share an entry, and behave as if each had been alone (X4). Method: the first
/// write is held up, so that all later callers wait together.
/// </summary>
internal sealed class GroupTests : HotKeyFixture
{
    [Test]
    public async Task Each_transaction_has_its_own_revision_and_its_own_event([Values] bool deduplicates)
    {
        Node.Deduplicates = deduplicates;
        long before = Hold();
        Task<Revision>[] calls = [.. Enumerable.Range(0, 20).Select(i => AddAsync("n", alsoWrites: $"own/{i}"))];
        Task<Revision> reader = Store.CommitAsync(async t =>
        {
            if (await t.GetAsync<int>("n") == 0)
            {
                t.Put("n", -1);
            }
        });
        Task<Revision> last = AddAsync("n");
        Held.SetResult();

        Revision[] revisions = await Task.WhenAll(calls);
        Assert.That(revisions, Is.EqualTo(Enumerable.Range(0, 20).Select(i => Store.Get($"own/{i}")!.ModRevision)));
        Assert.That((await reader, await last), Is.EqualTo((revisions[^1], Store.Get("n")!.ModRevision)));
        Assert.That(Node.Proposals - before, Is.EqualTo(2));
        List<Revision> seen = [];
        await foreach (WatchBatch batch in Store.WatchAsync(KeyRange.Single("n"), revisions[0]))
        {
            seen.AddRange(batch.Events.Select(change => change.KeyValue.ModRevision));
            if (seen.Count > revisions.Length)
            {
                break;
            }
        }

        Assert.That(seen, Is.EqualTo([.. revisions, await last]));
    }

    [Test]
    public async Task A_delete_that_changes_nothing_does_not_shift_the_revisions_of_the_others()
    {
        Hold();
        Task<Revision>[] calls =
        [
            AddAsync("n"),
            AddAsync("n", alsoWrites: "a"),
            DeleteAsync(),
            DeleteAsync(),
            AddAsync("n"),
        ];
        Held.SetResult();

        Revision[] revisions = await Task.WhenAll(calls);
        Assert.That(revisions[1], Is.EqualTo(Store.Get("a")!.ModRevision));
        Assert.That(revisions[4], Is.EqualTo(Store.Get("n")!.ModRevision));
        Assert.That(revisions.Select(one => one.Number - revisions[0].Number), Is.EqualTo([0, 1, 2, 2, 3]));

        Task<Revision> DeleteAsync() =>
            Store.CommitAsync(async t =>
            {
                await t.GetAsync<int>("n");
                t.Delete("n");
            });
    }

    [Test]
    public async Task Updates_that_leave_a_missing_key_missing_share_an_entry([Values] bool existsAtFirst)
    {
        await (existsAtFirst ? Store.PutAsync("n", "a") : Task.CompletedTask);
        long before = Hold();
        Task first = Store.UpdateAsync<string>("n", old => old);
        Task[] all = [.. Enumerable.Range(0, 20).Select(_ => Store.UpdateAsync<string>("n", _ => null))];
        Task<Revision> last = Store.CommitAsync(async t => t.Put("n", await t.GetAsync<string>("n") + "b"));
        Held.SetResult();

        await Task.WhenAll([first, .. all]);
        Assert.That(await last, Is.EqualTo(Store.Get("n")!.ModRevision));
        Assert.That(Node.Proposals - before, Is.EqualTo(2));
    }

    [Test]
    public async Task A_delete_of_an_empty_range_does_not_shift_the_revisions_of_the_others()
    {
        Hold();
        Task first = AddAsync("n");
        Task<Revision> before = AddAsync("n", alsoWrites: "a");
        Task empty = Store.CommitAsync(async t =>
        {
            bool isDiscovery = await t.GetAsync<int>("n") == 0;
            t.Delete(isDiscovery ? KeyRange.Single("n") : KeyRange.Prefix("none/"));
        });
        Task<Revision> behind = AddAsync("n", alsoWrites: "b");
        Held.SetResult();

        await Task.WhenAll(first, empty);
        Assert.That(
            (await before, await behind),
            Is.EqualTo((Store.Get("a")!.ModRevision, Store.Get("b")!.ModRevision))
        );
    }

    [Test]
    public async Task A_call_can_read_a_revision_that_is_newer_than_that_of_its_group()
    {
        TaskCompletionSource hasRead = new(TaskCreationOptions.RunContinuationsAsynchronously);
        TaskCompletionSource goesOn = new();
        Hold();
        Task first = AddAsync("n");
        Task slow = Store.CommitAsync(async t =>
        {
            if (await t.UpdateAsync<int>("n", n => n + 1) == 2)
            {
                hasRead.TrySetResult();
                await goesOn.Task;
            }
        });
        Held.SetResult();
        await hasRead.Task;

        Revision newer = await Store.PutAsync("other", 1);
        Task late = Store.CommitAsync(async t =>
        {
            await t.UpdateAsync<int>("n", n => n + 1);
            await t.RangeAsync(new RangeQuery(KeyRange.Single("other")) { Revision = newer });
        });
        goesOn.SetResult();

        await Task.WhenAll(first, slow, late);
        Assert.That(Store.Get<int>("n"), Is.EqualTo(3));
    }

    [TestCase("record")]
    [TestCase("bytes")]
    [TestCase("plain record")]
    [TestCase("list")]
    [TestCase("index")]
    [TestCase("caught")]
    public async Task A_function_that_needs_more_than_values_sees_only_what_is_committed(string read)
    {
        People people = await People.FillAsync(Store);

        // A store's first cursor writes the secret that encrypts it, which would take a revision between the others.
        long filled = Store.Status.Revision.Number;
        await people.WithAge(1).ToPageAsync(1);
        Assert.That(Store.Status.Revision.Number, Is.EqualTo(filled + 1));
        Hold();
        Task[] earlier = [Older(), Older()];
        Task<Revision?> reader = Store.CommitAsync(async t =>
        {
            User user = (await t.GetAsync(people.Map, 10))!;
            Revision? seen = await ReadAsync(t, user.Age);
            t.Put(people.Map, 10, user with { Notes = "read" });
            return seen;
        });
        Held.SetResult();

        await Task.WhenAll(earlier);
        Assert.That((await reader)?.Number, Is.EqualTo(people.Map.GetRecord(10)!.Revision.Number - 1));

        Task Older() => people.Map.UpdateAsync(10, user => user! with { Age = user.Age + 100 });

        async Task<Revision?> ReadAsync(LoomTransaction t, int age)
        {
            try
            {
                return read switch
                {
                    "bytes" => (await t.GetAsync(people.Map.Layout.KeyOf(people.Map.Layout.IdOf(10))))!.ModRevision,
                    "plain record" => people.Map.GetRecord(10)!.Revision,
                    "list" => (await people.Map.KeysFrom(10, 11).WithKeys().ToPageAsync(1)).Items[0].Revision,
                    "index" => (await people.WithAge(age).WithKeys().ToPageAsync(1)).Items.SingleOrDefault()?.Revision,
                    _ => (await t.GetRecordAsync(people.Map, 10))!.Revision,
                };
            }
            catch (LoomException) when (read == "caught")
            {
                return null;
            }
        }
    }

    [Test]
    public async Task Of_writes_with_the_same_expected_revision_one_wins()
    {
        LoomMap<string, int> map = new(Store, "m");
        Hold();
        Task first = map.UpdateAsync("n", _ => 1);
        Revision expected = new(Store.Status.Revision.Number + 1);
        Task<Revision?>[] puts =
        [
            .. Enumerable.Range(2, 5).Select(value => map.PutIfUnchangedAsync("n", value, expected)),
        ];
        Held.SetResult();

        await first;
        Assert.That(
            await Task.WhenAll(puts),
            Is.EqualTo([map.GetRecord("n")!.Revision, null, null, null, (Revision?)null])
        );
        Assert.That(map.Get("n"), Is.EqualTo(2));
    }

    [Test]
    public async Task An_update_keeps_the_time_to_live_and_the_unknown_members_that_an_earlier_call_has_written()
    {
        Hold();
        Task first = AddAsync("n");
        Task creator = Store.CommitAsync(async t =>
        {
            await t.UpdateAsync<int>("n", n => n + 1);
            await t.GetAsync<User>("user");
            t.Put("user", new User("ann", 1, "new member"), TimeSpan.FromHours(1));
        });
        Task older = Store.CommitAsync(async t =>
        {
            await t.UpdateAsync<int>("n", n => n + 1);
            OldUser user = await t.GetAsync<OldUser>("user") ?? new("none", 0);
            t.Put("user", user with { Age = 2 });
        });
        Held.SetResult();

        await Task.WhenAll(first, creator, older);
        Assert.That(Store.Get<User>("user"), Is.EqualTo(new User("ann", 2, "new member")));
        Assert.That(Store.Get("user")!.Lease, Is.Not.EqualTo(LeaseId.None));
    }

    [Test]
    public async Task Calls_that_share_no_key_do_not_wait_for_each_other()
    {
        TaskCompletionSource slow = new();
        Hold();
        Task both = Store.CommitAsync(async t =>
        {
            await t.UpdateAsync<int>("a", n => n + 1);
            await t.UpdateAsync<int>("b", n => n + 1);
        });
        Task onA = Store.CommitAsync(async t =>
            await (await t.UpdateAsync<int>("a", n => n + 1) == 2 ? slow.Task : Task.CompletedTask)
        );
        Task onB = AddAsync("b");
        Held.SetResult();

        await onB.WaitAsync(Wait.Timeout);
        slow.SetResult();
        await Task.WhenAll(both, onA);
    }

    [Test]
    public async Task Calls_under_one_fence_share_an_entry_and_all_fail_when_it_is_lost([Values] bool isLost)
    {
        Revision claim = await Store.PutAsync("claim", 1);
        FencedStore fenced = new(Store, new FencingToken(Store.Status.Epoch, claim, "claim"u8.ToArray()));
        await fenced.PutAsync("n", 0);
        await (isLost ? Store.DeleteAsync("claim") : Task.CompletedTask);
        long before = Hold();
        Task[] all = [.. Enumerable.Range(0, 10).Select(_ => fenced.UpdateAsync<int>("n", n => n + 1))];
        Held.SetResult();

        await Task.WhenAll(all).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(all.Count(one => one.Exception?.InnerException is FenceLostException), Is.EqualTo(isLost ? 10 : 0));
        Assert.That(Store.Get<int>("n"), Is.EqualTo(isLost ? 0 : 10));
        Assert.That(isLost || Node.Proposals - before == 2);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Each_call_keeps_its_own_rights()
    {
        await Store.Auth.AddUserAsync("root", "secret");
        await Store.Auth.GrantRoleAsync("root", "root");
        await Store.Auth.AddUserAsync("ann", "secret");
        await Store.Auth.AddRoleAsync("counter");
        await Store.Auth.GrantPermissionAsync(
            "counter",
            new Permission(PermissionKind.ReadWrite, KeyRange.Single("n"))
        );
        await Store.Auth.GrantRoleAsync("ann", "counter");
        await Store.Auth.EnableAsync();
        ILoomStore ann = Store.As(LoomIdentity.FromUser("ann"));
        Hold();
        Task[] allowed = [AddAsync("n"), AddAsync("n", alsoWrites: "private"), AddAsync("n", store: ann)];
        Task denied = AddAsync("n", alsoWrites: "stolen", store: ann);
        Task last = AddAsync("n", store: ann);
        Held.SetResult();

        await Task.WhenAll([.. allowed, last]);
        await Assert.ThatAsync(() => denied, Refused(LoomErrorCode.PermissionDenied));
        Assert.That(Store.RawKeys(), Is.EqualTo(["n", "private"]));
        Assert.That(Store.Get<int>("n"), Is.EqualTo(4));
    }

    [Test]
    public async Task A_lost_response_leaves_each_call_of_the_group_in_doubt_and_none_runs_again()
    {
        long before = Hold();
        Task[] all = [.. Enumerable.Range(0, 4).Select(_ => AddAsync("n"))];
        Node.LostResponse = () => Node.Proposals == before + 2 ? Unknown : null;
        Held.SetResult();

        await Task.WhenAll(all).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(all.Count(one => one.Exception?.InnerException is OutcomeUnknownException), Is.EqualTo(3));
        Assert.That(Store.Get<int>("n"), Is.EqualTo(4));
    }

    [Test]
    public async Task A_read_through_the_store_never_sees_the_write_of_another_caller_that_is_refused(
        [Range(0, 2)] int way
    )
    {
        LoomMap<int, int> prices = Store.Map<int, int>("prices");
        List<long> cached = [];
        Hold();
        Task first = AddAsync("n");
        Task refused = Store.CommitAsync(async t =>
        {
            t.Put("n", await t.GetAsync<int>("n") + 1, new LeaseId(4711));
            t.Insert(prices, 1, 99);
        });
        Task reader = Store.CommitAsync(async t =>
        {
            t.Put("n", await t.GetAsync<int>("n") + 1);
            cached.Add(
                way switch
                {
                    0 => await prices.GetAsync(1),
                    1 => prices.Get(1),
                    _ => await prices.CountAsync(),
                }
            );
        });
        Held.SetResult();

        await Task.WhenAll(first, reader);
        await Assert.ThatAsync(() => refused, Refused(LoomErrorCode.LeaseNotFound));
        Assert.That(cached, Is.Not.Empty.And.All.Zero);
    }

    [Test]
    public async Task The_store_stops_at_the_first_transaction_that_fails()
    {
        Transaction Put(string key, params Compare[] conditions) =>
            new(conditions, [new PutOperation(KeyRange.Single(key).Start, default)], []);
        Transaction[] all = [Put("a"), Put("b", Conditions.Exists("a")), Put("c", Conditions.Missing("a")), Put("d")];

        TransactionResult result = await Store.TransactAsync(TransactionGroup.Of(all));

        Assert.That(Store.RawKeys(), Is.EqualTo(["a", "b"]));
        Assert.That(
            TransactionGroup.RevisionsOf(all, result),
            Is.EqualTo([Store.Get("a")!.ModRevision, Store.Get("b")!.ModRevision])
        );
        await Assert.ThatAsync(
            () => Store.TransactAsync(Put("e") with { IsGroup = true }),
            Refused(LoomErrorCode.InvalidRequest)
        );
    }

    private Task<Revision> AddAsync(string key, string? alsoWrites = null, ILoomStore? store = null) =>
        (store ?? Store).CommitAsync(async t =>
        {
            t.Put(key, await t.GetAsync<int>(key) + 1);
            if (alsoWrites is not null)
            {
                t.Put(alsoWrites, 1);
            }
        });

    private sealed record OldUser(string Email, int Age);
}
