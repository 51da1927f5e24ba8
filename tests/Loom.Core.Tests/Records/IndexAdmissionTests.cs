using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Store.Tests.Hosting;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using NUnit.Framework;
using NUnit.Framework.Constraints;
using static Loom.Core.Tests.Records.Application;

namespace Loom.Core.Tests.Records;

/// <summary>
/// A host does not start with an index that could never serve, and starts once the advice is followed. Its modules may each
/// declare the same map (X7).
/// </summary>
[OnEachStore]
[Needs(Need.Memory)]
internal sealed class IndexAdmissionTests
{
    [Test]
    public async Task An_upgrade_that_changes_an_indexed_value_is_refused_until_the_records_are_updated(
        [Values] bool isIndexNew
    )
    {
        await using SuiteStore test = new();
        Users old = new(test.Store, isIndexNew ? _ => { } : ByAge);
        await old.PutAsync(1, new("ann", 1));

        await RequireRefusedAsync(
            test.StartProcess().Store,
            users =>
            {
                InMonths(users);
                users.AddIndex("email", user => user.Email);
                ByAge(users);
            },
            Does.Contain("'age'")
                .And.Contain("UpdateInStepsAsync(old => old, LoomUpdate.Idempotent)")
                .And.Not.Contain("'email'")
        );
        Assert.That(IndexesOf(test.Store), Has.Length.EqualTo(isIndexNew ? 0 : 1), "no index is left behind");

        await using (Application updating = await StartAsync(test.StartProcess(), InMonths))
        {
            await updating.Users.UpdateInStepsAsync(old => old, LoomUpdate.Idempotent);
        }

        await using Application next = await StartAsync(test.StartProcess(), (Action<Users>)InMonths + ByAge);
        Assert.That(await next.Users.WithAge(12).KeysOnceIndexedAsync("age"), Is.EqualTo([1]));
    }

    [Test]
    public async Task A_last_record_that_the_index_cannot_hold_is_refused_until_it_is_corrected()
    {
        await using SuiteStore test = new();
        Users old = new(test.Store, _ => { });
        await test.Store.CommitAsync(t =>
            Enumerable.Range(0, 200).ToList().ForEach(key => t.Put(old, key, new User($"u{key}", 1)))
        );
        await old.PutAsync(200, new(new string('x', 70_000), 1));
        await RequireRefusedAsync(test.StartProcess().Store, ByEmail, Does.Contain("correct such records"));

        await old.PutAsync(200, new("ann", 1));

        await using Application next = await StartAsync(test.StartProcess(), ByEmail);
        Assert.That(await next.Users.WithEmail("ann").KeysOnceIndexedAsync("email"), Is.EqualTo([200]));
    }

    [Test]
    public async Task A_rollback_starts_although_its_index_was_dropped_and_cannot_hold_a_newer_record()
    {
        await using SuiteStore test = new();
        await new Users(test.Store, ByEmail).PutAsync(1, new("ann", 1));
        await using (Application next = await StartAsync(test.StartProcess(), users => users.Remove("email")))
        {
            await Wait.UntilAsync(async () =>
            {
                await test.AdvanceAsync(IndexDefinitions.GracePeriod);
                return IndexesOf(test.Store).Length == 0;
            });
            await next.Users.PutAsync(2, new(new string('x', 70_000), 1));
        }

        await using Application rolledBack = await StartAsync(test.StartProcess(), ByEmail);
        await using Application restarted = await StartAsync(test.StartProcess(), ByEmail);

        await restarted.Users.DeleteAsync(2);
        Assert.That(await rolledBack.Users.OrderBy(user => user.Email).KeysOnceIndexedAsync("email"), Is.EqualTo([1]));
    }

    [Test]
    public async Task An_index_beyond_the_limit_of_its_map_is_refused_until_another_is_dropped()
    {
        await using SuiteStore test = new();
        for (int i = 0; i < StoredIndex.MaxOfMap; i++)
        {
            Users former = new(test.Store, users => users.AddIndex($"unused{i}", user => user.Age));
            await new IndexDefinitions(test.Store, former.Layout.Indexes).DefineMissingAsync(default);
        }

        await RequireRefusedAsync(
            test.StartProcess().Store,
            ByAge,
            Does.Contain("65 indexes").And.Contain("DropIndexAsync")
        );
        await test.Store.Map<int, User>("users").DropIndexAsync("unused7");

        await using Application next = await StartAsync(test.StartProcess(), ByAge);
        await next.Users.PutAsync(1, new("ann", 1));
        Assert.That(await next.Users.WithAge(1).KeysOnceIndexedAsync("age"), Is.EqualTo([1]));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_service_that_may_only_read_is_refused_until_a_writer_has_defined_its_index()
    {
        await using LoomTestStore test = new(new() { PasswordCost = 4 });
        LoomStore store = test.Store;
        await store.Map<int, User>("users").PutAsync(1, new("ann", 1));
        await store.Auth.AddUserAsync("root", "a long password");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("reports", "another password");
        await store.Auth.AddRoleAsync("readers");
        await store.Auth.GrantPermissionAsync(
            "readers",
            new Permission(PermissionKind.Read, KeyRange.Prefix("users/"))
        );
        await store.Auth.GrantRoleAsync("reports", "readers");
        await store.Auth.EnableAsync();
        ILoomStore reader = store.As(LoomIdentity.FromUser("reports"));
        await RequireRefusedAsync(reader, ByAge, Does.Contain("may not define it"));

        using IHost writing = HostOf(store, ByAge);
        await writing.StartAsync();

        using IHost reading = HostOf(reader, ByAge);
        await reading.StartAsync();
        Assert.That(
            await reading.Services.GetRequiredService<Users>().WithAge(1).KeysOnceIndexedAsync("age"),
            Is.EqualTo([1])
        );
        await Task.WhenAll(reading.StopAsync(), writing.StopAsync());
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task The_leader_and_the_host_log_an_index_that_no_query_can_use()
    {
        using WarningLines leader = new();
        using WarningLines application = new();
        await using LoomTestStore test = new(new() { LoggerFactory = leader });
        await test.Store.PutAsync(Shop.RecordKey("users", 7), "no user");

        using IHost host = HostOf(test.Store, ByAge, loom => loom.Services.AddSingleton<ILoggerFactory>(application));
        await host.StartAsync();

        await Wait.UntilAsync(() => leader.Text.Contains("no value for 1 records", StringComparison.Ordinal));
        await Wait.UntilAsync(() => application.Text.Contains(Shop.RecordKey("users", 7), StringComparison.Ordinal));
        await host.StopAsync();
    }

    [Test]
    public async Task Two_modules_each_have_a_class_for_one_map_and_keep_the_indexes_of_the_other()
    {
        await using SuiteStore test = new();
        await new Users(test.Store, users => users.AddIndex("zip", user => user.Age)).PutAsync(1, new("Ann", 1));
        using IHost host = HostOf(
            test.StartProcess().Store,
            (Action<Users>)ByEmail + ByAge + (users => users.Remove("zip")),
            loom => loom.AddMap<Addresses>()
        );
        await host.StartAsync();

        // No index is used meanwhile, so each that a module has replaced or removed could go with the one that is gone for good.
        await Wait.UntilAsync(async () =>
        {
            await test.AdvanceAsync(IndexDefinitions.GracePeriod);
            return IndexesOf(test.Store).All(index => index.Name != "zip");
        });
        await UntilIndexesAsync(test.Store, "age built", "email built", "email built");
        Addresses addresses = host.Services.GetRequiredService<Addresses>();
        Users all = host.Services.GetRequiredService<Users>();
        await all.PutAsync(1, new("Anna", 1));
        Assert.That(
            await addresses.Where(one => one.Email!.ToLowerInvariant() == "anna").KeysOnceIndexedAsync("email"),
            Is.EqualTo([1])
        );
        Assert.That(await all.WithEmail("Anna").KeysOnceIndexedAsync("email"), Is.EqualTo([1]));
        Assert.That(await all.WithEmail("Anna").SingleAsync(), Is.EqualTo(new User("Anna", 1)));
        await host.StopAsync();
        Assert.That(
            test.Store.RawKeys().Where(key => key.EndsWith("/.dropped", StringComparison.Ordinal)),
            Has.All.Contains("zip")
        );
    }

    private static void ByAge(Users users) => users.AddIndex("age", user => user.Age);

    private static void ByEmail(Users users) => users.AddIndex("email", user => user.Email);

    private static void InMonths(Users users)
    {
        users.SetVersion(2);
        users.ReadVersion(1, LoomSerializer.Json<User>(), user => user with { Age = 12 * user.Age });
    }

    private static IHost HostOf(ILoomStore store, Action<Users> declare, Action<LoomBuilder>? more = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        LoomBuilder loom = new LoomBuilder(builder.Services.AddSingleton(store).AddSingleton(declare)).AddMap<Users>();
        more?.Invoke(loom);
        return builder.Build();
    }

    /// <summary>Starts a host that must be refused. On a busy machine it starts, and the refusal then stops it.</summary>
    private static async Task RequireRefusedAsync(ILoomStore store, Action<Users> declare, IResolveConstraint message)
    {
        using IHost host = HostOf(store, declare);
        LoomException? refusal = await RefusalAsync();
        Assert.That(refusal?.Code, Is.EqualTo(LoomErrorCode.IndexNotBuilt));
        Assert.That(refusal!.Message, message);

        async Task<LoomException?> RefusalAsync()
        {
            try
            {
                await host.StartAsync();
                await host
                    .Services.GetServices<IHostedService>()
                    .OfType<BackgroundService>()
                    .Single()
                    .ExecuteTask!.WaitAsync(Wait.Timeout);
                return null;
            }
            catch (LoomException error)
            {
                return error;
            }
        }
    }

    internal sealed record Address(string? Email);

    internal sealed class Addresses : LoomMap<int, Address>
    {
        public Addresses(ILoomStore store)
            : base(store, "users")
        {
            AddIndex("email", address => address.Email!.ToLowerInvariant());
            RemoveIndex("age");
        }
    }
}
