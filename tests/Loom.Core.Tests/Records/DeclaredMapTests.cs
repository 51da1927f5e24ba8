using Loom.Store.Records;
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
        await test.Store.CommitAsync(t =>
            Enumerable.Range(0, 600).ToList().ForEach(key => t.Put(old.Users, key, new User($"u{key}", 1)))
        );

        await using Application next = await StartAsync(test.StartProcess(), Both);
        long counted = await test.Store.CommitAsync(async t => await t.Query(next.Users.ByAge.EqualTo(1)).CountAsync());
        Assert.That(counted, Is.EqualTo(600), "the first query waits for the build");
        for (int key = 0; key < 20; key++)
        {
            await old.Users.PutAsync(key, new User($"new{key}", 2));
            Assert.That(await next.Users.ByEmail.EqualTo($"new{key}").KeysAsync(), Is.EqualTo(new[] { key }));
            Assert.That(await next.Users.ByAge.EqualTo(1).CountAsync(), Is.EqualTo(599 - key));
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
            users.ByEmail = users.AddIndex(name, user => user.Email!.ToLowerInvariant(), unique: true)
        );
        for (int i = 0; i < 20; i++)
        {
            User user = new($"Ann{i}", 1);
            await Assert.ThatAsync(
                () => Task.WhenAll(old.Users.PutAsync(2 * i, user), next.Users.PutAsync((2 * i) + 1, user)),
                Throws.TypeOf<UniqueViolationException>()
            );
        }

        List<LoomRecord<int, User>> all = await old.Users.All().ToListAsync();
        Assert.That(all, Has.Count.EqualTo(20));
        await test.Store.CommitAsync(t =>
        {
            t.Put(next.Users, all[0].Key, all[1].Value);
            t.Put(next.Users, all[1].Key, all[0].Value);
        });

        await next.DisposeAsync();
        await old.Users.PutAsync(100, new User("Bob", 1));
        Assert.That(await old.Users.ByEmail.EqualTo("Ann0").KeysAsync(), Is.EqualTo([all[1].Key]));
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
        Assert.That(await old.Users.ByEmail.All().KeysAsync(), Is.EqualTo(new[] { 1, 2 }));

        await old.DisposeAsync();
        await UntilIndexesAsync(test.Store, "age built");

        // The other index may belong to a service that is only restarting.
        await test.AdvanceAsync(TimeSpan.FromDays(90));
        await new IndexDefinitions(test.Store, next.Users.Layout.Indexes).SynchronizeAsync(default);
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
            users.ByEmail = users.AddIndex("email", user => user.Email!.ToLowerInvariant(), unique: true);
            users.AddIndex("age", user => user.Age);
        });
        Assert.That(() => next.Users.PutAsync(2, new User("ANN", 1)), Refused(LoomErrorCode.UniqueViolation));
        await next.Users.PutAsync(2, new User("bob", 1));
        Assert.That(() => old.Users.PutAsync(3, new User("bob", 1)), Refused(LoomErrorCode.UniqueViolation));
        Assert.That(await next.Users.ByEmail.EqualTo("ann").KeysAsync(), Is.EqualTo(new[] { 1 }));
        Assert.That(await old.Users.ByEmail.All().KeysAsync(), Is.EqualTo(new[] { 1, 2 }));

        await old.DisposeAsync();
        await UntilIndexesAsync(test.Store, "age built", "email built");
    }

    [Test]
    public async Task The_application_reports_a_duplicate_that_is_older_than_the_index()
    {
        await using SuiteStore test = new();
        await test.Store.Map<int, User>("users").PutAsync(1, new User("ann", 1));
        await test.Store.CorrectAsync("users", 2, """{"Email":"ann","Age":2}""");
        await using Application app = await StartAsync(test.StartProcess(), Both);
        await Wait.UntilAsync(
            () => IndexesOf(test.Store).Any(index => index.Duplicates is not null),
            "the duplicate is noted"
        );

        await test.Store.CorrectAsync("users", 2, """{"Email":"bob","Age":2}""");
        await Wait.UntilAsync(() => test.Store.Entries("users").Contains("email=bob"), "the record is indexed");
    }

    [Test]
    public async Task A_build_that_cannot_end_tells_each_query_why()
    {
        await using SuiteStore test = new();
        await test.Store.PutAsync(RecordKey("users", 7), "no user");
        await using Application app = await StartAsync(test.StartProcess(), users =>
            users.ByAge = users.AddIndex("length", user => user.Email!.Length)
        );

        Assert.That(
            () => app.Users.ByAge.All().KeysAsync(),
            Refused(LoomErrorCode.IndexNotBuilt).And.Message.Contains(RecordKey("users", 7))
        );
        await app.Users.PutAsync(7, new User("ann", 1));
    }

    [Test]
    public async Task A_process_whose_lease_has_ended_announces_itself_again()
    {
        await using SuiteStore test = new();
        await using Application app = await StartAsync(test.StartProcess(), Both);
        string[] before = test.Store.RawKeys("users/.processes/");
        await test.AdvanceAsync(TimeSpan.FromDays(90));
        await Wait.UntilAsync(() => test.Store.RawKeys("users/.processes/").Except(before).Any(), "it has a new key");
    }

    [Test]
    public async Task A_map_is_declared_once()
    {
        await using SuiteStore test = new();
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        LoomBuilder loom = builder.Services.AddLoom().AddMap<int, User>("users").AddMap<long, Item>("users");
        Assert.That(() => loom.AddMap<int, User>("others"), Throws.InvalidOperationException);
        builder.Services.UseSuiteStore(test);

        using IHost host = builder.Build();
        Assert.That(
            () => host.Services.GetRequiredService<LoomMap<int, User>>().AddIndex("age", user => user.Age),
            Throws.InvalidOperationException
        );
        Assert.That(() => host.StartAsync(), Throws.InvalidOperationException.With.Message.Contains("declared twice"));
    }

    private static void Both(Users users)
    {
        users.ByEmail = users.AddIndex("email", user => user.Email, unique: true);
        users.ByAge = users.AddIndex("age", user => user.Age);
    }
}
