using Loom.Core.Model;
using Loom.Core.Records;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Application;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Versions of an application that declare one map with different indexes run side by side (X7).</summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class DeclaredMapTests
{
    [Test]
    public async Task A_deployment_adds_indexes_while_the_old_version_writes()
    {
        await using SuiteStore test = new();
        await using Application old = await StartAsync(test.StartProcess(), _ => { });
        await old.Users.Store.CommitAsync(t =>
            Enumerable.Range(0, 600).ToList().ForEach(key => t.Put(old.Users, key, new User($"u{key}", 1)))
        );

        await using Application next = await StartAsync(test.StartProcess(), Both);
        long counted = await next.Users.Store.CommitAsync(async t => await t.Query(next.Users.WithAge(1)).CountAsync());
        Assert.That(counted, Is.EqualTo(600), "a query is right before the build has ended too");
        await UntilIndexesAsync(test.Store, "age built", "email built");
        for (int key = 0; key < 20; key++)
        {
            await old.Users.PutAsync(key, new User($"new{key}", 2));
            Assert.That(
                await next.Users.WithEmail($"new{key}").KeysOnceIndexedAsync("email"),
                Is.EqualTo(new[] { key })
            );
            Assert.That(await next.Users.WithAge(1).CountAsync(), Is.EqualTo(599 - key));
        }

        Assert.That(() => old.Users.PutAsync(1, new User("u599", 1)), Refused(LoomErrorCode.UniqueViolation));
        Assert.That(test.Store.Entries("users"), Has.Length.EqualTo(1200));
    }

    [Test]
    public async Task No_address_is_stored_twice_in_a_deployment_and_its_rollback(
        [Values("email", "renamed")] string name
    )
    {
        await using SuiteStore test = new();
        await using Application old = await StartAsync(test.StartProcess(), Both);
        await using Application next = await StartAsync(test.StartProcess(), users =>
            users.AddIndex(name, user => user.Email!.ToLowerInvariant(), unique: true)
        );
        for (int i = 0; i < 20; i++)
        {
            User user = new($"Ann{i}", 1);
            await Assert.ThatAsync(
                () => Task.WhenAll(old.Users.PutAsync(2 * i, user), next.Users.PutAsync((2 * i) + 1, user)),
                Throws.TypeOf<UniqueViolationException>()
            );
        }

        List<LoomRecord<int, User>> all = await old.Users.WithKeys().ToListAsync();
        Assert.That(all, Has.Count.EqualTo(20));
        await next.Users.Store.CommitAsync(t =>
        {
            t.Put(next.Users, all[0].Key, all[1].Value);
            t.Put(next.Users, all[1].Key, all[0].Value);
        });

        await next.DisposeAsync();
        await old.Users.PutAsync(100, new User("Bob", 1));
        Assert.That(await old.Users.WithEmail("Ann0").KeysOnceIndexedAsync("email"), Is.EqualTo([all[1].Key]));
    }

    [Test]
    public async Task A_deployment_drops_an_index_only_if_it_says_so()
    {
        await using SuiteStore test = new();
        await using Application old = await StartAsync(test.StartProcess(), Both);
        await old.Users.PutAsync(1, new User("ann", 1));
        await UntilIndexesAsync(test.Store, "age built", "email built");

        await using Application forgetful = await StartAsync(test.StartProcess(), _ => { });
        Assert.That(
            () => forgetful.Users.PutAsync(2, new User("ann", 2)),
            Refused(LoomErrorCode.UniqueViolation).And.Message.Contains("RemoveIndex")
        );

        await using Application next = await StartAsync(test.StartProcess(), users => users.Remove("email"));
        await next.Users.PutAsync(2, new User("bob", 2));
        Assert.That(
            await old.Users.OrderBy(user => user.Email).KeysOnceIndexedAsync("email"),
            Is.EqualTo(new[] { 1, 2 })
        );

        await UntilDroppedAsync(test, "age built");

        // A last write of the old server brings the index back, but not for good.
        await old.Users.PutAsync(1, new User("ann", 1));
        await old.DisposeAsync();
        await UntilDroppedAsync(test, "age built");

        // The other index may belong to a service that is only restarting.
        await test.AdvanceAsync(TimeSpan.FromDays(90));
        await new Loom.Core.Hosting.IndexDeployment(test.Store, next.Users.Layout.Indexes, null).RunAsync(default);
        await next.Users.PutAsync(3, new User("bob", 2));
        Assert.That(test.Store.Entries("users"), Has.Length.EqualTo(3));
    }

    [Test]
    public async Task A_deployment_changes_a_selector_and_no_duplicate_gets_in()
    {
        await using SuiteStore test = new();
        await using Application old = await StartAsync(test.StartProcess(), Both);
        await old.Users.PutAsync(1, new User("Ann", 1));

        await using Application next = await StartAsync(test.StartProcess(), users =>
        {
            users.AddIndex("email", user => user.Email!.ToLowerInvariant(), unique: true);
            users.AddIndex("age", user => user.Age);
        });
        Assert.That(() => next.Users.PutAsync(2, new User("ANN", 1)), Refused(LoomErrorCode.UniqueViolation));
        await next.Users.PutAsync(2, new User("bob", 1));
        Assert.That(() => old.Users.PutAsync(3, new User("bob", 1)), Refused(LoomErrorCode.UniqueViolation));
        Assert.That(
            await next.Users.Where(user => user.Email!.ToLowerInvariant() == "ann").KeysOnceIndexedAsync("email"),
            Is.EqualTo(new[] { 1 })
        );
        Assert.That(
            await old.Users.OrderBy(user => user.Email).KeysOnceIndexedAsync("email"),
            Is.EqualTo(new[] { 1, 2 })
        );

        await old.DisposeAsync();
        await UntilDroppedAsync(test, "age built", "email built");
    }

    [Test]
    public async Task The_store_counts_a_duplicate_that_is_older_than_the_index()
    {
        await using SuiteStore test = new();
        await test.Store.Map<int, User>("users").PutAsync(1, new User("ann", 1));
        await test.Store.CorrectAsync("users", 2, """{"Email":"ann","Age":2}""");
        await using Application app = await StartAsync(test.StartProcess(), Both);
        await Wait.UntilAsync(
            () => IndexesOf(test.Store).Any(index => index.Duplicates == 1),
            "the duplicate is noted"
        );

        await test.Store.CorrectAsync("users", 2, """{"Email":"bob","Age":2}""");
        await Wait.UntilAsync(() => test.Store.Entries("users").Contains("email=bob"), "the record is indexed");
        Assert.That(IndexesOf(test.Store).Sum(index => index.Duplicates), Is.Zero);
    }

    [Test]
    public async Task A_record_that_a_build_cannot_read_keeps_the_index_out_of_use_until_it_is_put_again()
    {
        await using SuiteStore test = new();
        await test.Store.PutAsync(RecordKey("users", 7), "no user");
        await using Application app = await StartAsync(test.StartProcess(), users =>
            users.AddIndex("length", user => user.Email!.Length)
        );

        await app.Users.PutAsync(8, new User("bob", 1));
        LoomQuery<int, User> threeLetters = app.Users.Where(user => user.Email!.Length == 3);
        await Wait.UntilAsync(() => test.Store.Entries("users").Length == 2);
        await Assert.ThatAsync(
            () => threeLetters.KeysAsync(),
            Refused(LoomErrorCode.UnreadableRecord).And.Message.Contains(RecordKey("users", 7))
        );
        Assert.That(await threeLetters.Where((key, _) => key > 7).KeysAsync(), Is.EqualTo([8]));
        await app.Users.PutAsync(7, new User("ann", 1));
        Assert.That(await threeLetters.KeysOnceIndexedAsync("length"), Is.EqualTo([7, 8]));
    }

    [Test]
    public async Task A_server_whose_indexes_were_dropped_has_them_built_again([Values] bool writesFirst)
    {
        await using SuiteStore test = new();
        await using Application app = await StartAsync(test.StartProcess(), Both);
        await app.Users.PutAsync(1, new User("ann", 1));
        await app.Users.DropIndexAsync("email");

        if (writesFirst)
        {
            await Assert.ThatAsync(
                () => app.Users.PutAsync(2, new User("ann", 1)),
                Refused(LoomErrorCode.UniqueViolation)
            );
        }

        Assert.That(await app.Users.WithEmail("ann").KeysOnceIndexedAsync("email"), Is.EqualTo([1]));
    }

    [Test]
    public async Task A_removed_index_stays_while_an_old_server_uses_it([Values] bool onlyReads)
    {
        await using SuiteStore test = new();
        Users old = new(test.Store, Both);
        await old.PutAsync(1, new User("ann", 1));
        IndexDefinitions next = new(test.Store, new Users(test.Store, users => users.Remove("email")).Layout.Indexes);
        await test.AdvanceAsync(TimeSpan.FromHours(1));
        await test.AdvanceAsync(TimeSpan.FromHours(1));

        await Wait.UntilAsync(async () =>
        {
            await (
                onlyReads
                    ? (Task)old.OrderBy(user => user.Email).KeysByIndexAsync("email")
                    : old.PutAsync(1, new User("ann", 2))
            );
            await test.AdvanceAsync(TimeSpan.FromSeconds(5));
            return !IndexesOf(test.Store)[1].IsUnusedFor(IndexDefinitions.GracePeriod, test.Store.Time.GetUtcNow());
        });

        StoredIndex[] stored = IndexesOf(test.Store);
        Assert.That(await next.TryRetireAsync(stored[1], stored, default), Is.False);
    }

    [Test]
    public async Task Two_versions_that_each_replace_the_index_of_the_other_do_not_drop_both()
    {
        await using SuiteStore test = new();
        Users one = new(test.Store, users => users.AddIndex("email", user => user.Email, unique: true));
        Users other = new(test.Store, users => users.AddIndex("email", user => user.Email!.Trim(), unique: true));
        await new IndexDefinitions(test.Store, other.Layout.Indexes).DefineMissingAsync(default);
        await one.PutAsync(1, new User("ann", 1));
        StoredIndex[] seen = Array.ConvertAll(IndexesOf(test.Store), index => index with { UsedAt = 1 });

        foreach (MapIndexes map in new[] { one.Layout.Indexes, other.Layout.Indexes })
        {
            await new IndexDefinitions(test.Store, map).TryRetireAsync(seen.Single(map.Retires), seen, default);
        }

        Assert.That(IndexesOf(test.Store), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task An_upgrade_that_changes_an_indexed_value_takes_the_index_only_from_its_own_version()
    {
        await using SuiteStore test = new();
        await using Application old = await StartAsync(test.StartProcess(), Both);
        await old.Users.Store.CommitAsync(t =>
            Enumerable.Range(-150, 300).ToList().ForEach(key => t.Put(old.Users, key, new User($"u{key}", 20)))
        );
        await old.Users.PutAsync(1, new User("ann", 1));
        await Wait.UntilAsync(() => IndexesOf(test.Store).All(index => index.VerifiedVersion == 1));

        // The record lies in the middle of the map, where the start of a host does not look.
        await using Application next = await StartAsync(test.StartProcess(), Upgraded);
        await Wait.UntilAsync(() => IndexesOf(test.Store)[0].Problem is not null);
        Assert.That(await next.Users.WithAge(12).KeysPassingOverAsync("age"), Is.EqualTo([1]));
        Assert.That(await old.Users.WithAge(1).KeysOnceIndexedAsync("age"), Is.EqualTo([1]));

        // A restart is not refused, although it would now find such a record at once.
        await old.Users.PutAsync(-150, new User("bob", 2));
        await using Application restarted = await StartAsync(test.StartProcess(), Upgraded);
        await restarted.Users.UpdateAsync(-150, user => user! with { Age = 20 });
        await next.Users.UpdateAsync(1, user => user);
        await Wait.UntilAsync(() => next.Users.Layout.Indexes.All.All(index => index.Mismatch is null));
        await Wait.UntilAsync(() => IndexesOf(test.Store)[0].Problem is null);
        Assert.That(await next.Users.WithAge(12).KeysOnceIndexedAsync("age"), Is.EqualTo([1]));

        static void Upgraded(Users users)
        {
            users.SetVersion(2);
            users.ReadVersion(1, LoomSerializer.Json<User>(), user => user with { Age = Math.Max(12, user.Age) });
            Both(users);
        }
    }

    [Test]
    public async Task A_class_is_declared_once_and_with_all_its_indexes()
    {
        await using SuiteStore test = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { EnvironmentName = "Development" });
        LoomBuilder loom = builder.Services.AddLoom().AddMap<int, User>("users");
        Assert.That(() => loom.AddMap<int, User>("others"), Throws.InvalidOperationException);
        builder.Services.UseSuiteStore(test);

        using IHost host = builder.Build();
        Assert.That(
            () => host.Services.GetRequiredService<LoomMap<int, User>>().AddIndex("age", user => user.Age),
            Throws.InvalidOperationException
        );
    }

    private static void Both(Users users)
    {
        users.AddIndex("email", user => user.Email, unique: true);
        users.AddIndex("age", user => user.Age);
    }

    /// <summary>Moves the clock until the unused indexes are dropped, and these are left.</summary>
    private static async Task UntilDroppedAsync(SuiteStore test, params string[] left)
    {
        await Wait.UntilAsync(async () =>
        {
            await test.AdvanceAsync(IndexDefinitions.GracePeriod);
            return IndexesOf(test.Store).Length <= left.Length;
        });
        await UntilIndexesAsync(test.Store, left);
    }
}
