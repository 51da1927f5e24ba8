using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Core.Model;
using Loom.Core.Tests.Records;
using Loom.Testing;
using Loom.TestNodes;
using Loom.TestSupport;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using NUnit.Framework;
using NUnit.Framework.Constraints;

namespace Loom.Core.Tests.Shapes;

/// <summary>When and for whom a class is compared with its map, and the changes that take more than two releases (rule X8).</summary>
[OnEachStore]
internal sealed class ShapeTests
{
    private static Constraint IsRefused => ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch);

    [Test]
    public async Task Each_call_is_refused_although_the_class_was_there_before_the_first_record()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Renamed> map = new(store, "m");
        Assert.That(await map.GetAsync(1), Is.Null);
        Revision first = await store.Map<int, Account>("m").PutAsync(1, new(100));
        Func<Task>[] calls =
        [
            async () => await map.GetAsync(1),
            async () => await map.GetRecordAsync(1),
            async () => await map.GetManyAsync([1]),
            async () => await map.ContainsKeyAsync(1),
            async () => await map.ToListAsync(),
            async () => await map.WatchAsync(first).FirstAsync(),
            () => Task.FromResult(store.Local().Map<int, Renamed>("m").Get(1)),
            () => Task.FromResult(store.Local().Map<int, Renamed>("m").GetRecord(1)),
            () => map.InsertAsync(2, new()),
            () => map.PutIfUnchangedAsync(1, new(), first),
            () => map.LoadAsync([new Renamed()], _ => 1),
            () => map.DeleteAsync(1),
            () => map.ExecuteDeleteAsync(),
            () => store.CommitAsync(async t => await t.GetAsync(map, 1)),
            () => store.CommitAsync(async t => await t.GetRecordAsync(map, 1)),
            () => store.CommitAsync(t => t.Put(map, 1, new())),
            () => store.CommitAsync(t => t.Delete(map, 1)),
        ];
        foreach ((int number, Func<Task> call) in calls.Index())
        {
            await Assert.ThatAsync(() => call(), IsRefused, $"call {number}");
        }

        Assert.That(await store.ReadBarrierAsync(), Is.EqualTo(first));
    }

    [Test]
    public async Task Of_two_classes_that_race_for_a_new_map_one_is_refused()
    {
        await using SuiteStore test = new();
        Task[] puts =
        [
            test.Store.Map<int, Account>("m").PutAsync(1, new()),
            test.OpenNeighbour().Map<int, Renamed>("m").PutAsync(2, new()),
        ];
        await Assert.ThatAsync(() => Task.WhenAll(puts), IsRefused);
        Assert.That(puts.Count(put => put.IsCompletedSuccessfully), Is.EqualTo(1));
    }

    [Test]
    public async Task A_class_may_read_some_members_but_creates_a_record_without_a_required_one_only_if_it_says_so()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Needy>("m").PutAsync(1, new(100, "fr"));

        Assert.That(await store.Map<int, Account>("m").GetAsync(1), Is.EqualTo(new Account(100)));
        await Assert.ThatAsync(
            () => store.Map<int, Account>("m").PutAsync(2, new()),
            ErrorCode.IsThrown(LoomErrorCode.OutdatedMap).And.Message.Contains("[LoomRemoved(\"Language\")]")
        );
        await store.Map<int, ReplacedFixed>("m").UpdateAsync(1, old => old! with { Amount = 105 });
        Assert.That(await store.Map<int, English>("m").GetAsync(1), Is.EqualTo(new English(105, "fr")));
    }

    [Test]
    public async Task A_default_on_which_records_depend_can_neither_change_nor_go()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Account>("m").PutAsync(1, new());
        await store.Map<int, English>("m").PutAsync(2, new());

        Assert.That((await store.Map<int, French>("m").GetAsync(1))!.Language, Is.EqualTo("en"));
        Assert.That((await store.Map<int, Needy>("m").GetAsync(1))!.Language, Is.EqualTo("en"));
        await Assert.ThatAsync(
            async () => await store.Map<int, NeedyFixed>("m").GetAsync(1),
            IsRefused.And.Message.Contains("[property: DefaultValue(\"en\")]")
        );
        Assert.That((await store.Map<int, FrenchFixed>("m").GetAsync(1))!.Language, Is.EqualTo("en"));
    }

    [Test]
    public async Task A_member_that_was_removed_from_a_list_blocks_no_update_once_it_is_declared()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, English[]>("m").PutAsync(1, [new(1, "fr")]);

        await Assert.ThatAsync(
            () => store.Map<int, Account[]>("m").UpdateAsync(1, _ => [new(2)]),
            ErrorCode.IsThrown(LoomErrorCode.OutdatedMap).And.Message.Contains("[LoomRemoved(\"Language\")] on Account")
        );
        await store.Map<int, ReplacedFixed[]>("m").UpdateAsync(1, _ => [new(2)]);
        Assert.That(await store.Map<int, Account[]>("m").GetAsync(1), Is.EqualTo(new[] { new Account(2) }));
    }

    [Test]
    public async Task Each_older_version_needs_a_class_that_reads_it_whole()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, English> rolledBack = new(store, "m");
        rolledBack.SetVersion(2);
        rolledBack.ReadVersion(1, LoomSerializer.Json<English>(), old => old);
        rolledBack.KeepWritingVersion(1, LoomSerializer.Json<English>(), value => value);

        // No record gets version 2, so that needs no class below.
        await rolledBack.PutAsync(1, new(100));

        await Assert.ThatAsync(() => ReadAsync<Renamed>(1, old => old.Balance), IsRefused);
        await Assert.ThatAsync(
            () => ReadAsync<Account>(1, old => old.Amount),
            IsRefused.And.Message.Contains("[LoomRemoved(")
        );
        await Assert.ThatAsync(
            () => ReadAsync<English>(2, old => old.Amount),
            IsRefused.And.Message.Contains("ReadVersion(1")
        );
        Assert.That(await ReadAsync<ReplacedFixed>(1, old => old.Amount), Is.EqualTo(100));

        async Task<int> ReadAsync<TOld>(int version, Func<TOld, int> upgrade)
        {
            LoomMap<int, int> map = new(store, "m");
            map.SetVersion(3);
            map.ReadVersion(version, LoomSerializer.Json<TOld>(), upgrade);
            return await map.GetAsync(1);
        }
    }

    [Test]
    public async Task An_upgrade_drops_no_member_that_the_old_version_has_got_since()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = new(store, "m");
        map.SetVersion(2);
        map.ReadVersion(1, LoomSerializer.Json<Account>(), old => old.Amount);
        await map.PutAsync(2, 0);
        await store.Map<int, English>("m").PutAsync(1, new(100, "de"));

        await Assert.ThatAsync(
            () => map.UpdateAsync(1, old => old + 5),
            ErrorCode.IsThrown(LoomErrorCode.UnreadableRecord).And.Message.Contains("Language")
        );
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task No_rollback_hides_a_moved_member_from_an_index()
    {
        await using SuiteStore test = new();
        LoomMap<int, Account> stillRunning = new(test.Store, "m");
        await stillRunning.PutAsync(1, new(7));
        await stillRunning.DeleteAsync(1);
        await RunAsync(async map =>
        {
            await map.PutAsync(1, new(new(7)));
            await Wait.UntilAsync(() => test.Store.Local().IndexesOf("m") is [{ VerifiedVersion: 2 }]);
        });

        await Assert.ThatAsync(
            () => test.StartProcess().Store.Map<int, Account>("m").InsertAsync(2, new(7)),
            IsRefused
        );
        await stillRunning.PutAsync(2, new(8));
        await RunAsync(async map =>
        {
            await Wait.UntilAsync(() => test.Store.Local().IndexesOf("m") is [{ Problem: not null }]);
            Assert.That(await map.Where(one => one.Money!.Amount == 8).KeysPassingOverAsync("amount"), Is.EqualTo([2]));
        });

        async Task RunAsync(Func<NestedMap, Task> use)
        {
            HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(
                new() { EnvironmentName = "Development" }
            );
            builder.Services.AddLoom().AddMap<NestedMap>().Services.UseSuiteStore(test.StartProcess());
            using IHost host = builder.Build();
            await host.StartAsync();
            await use(host.Services.GetRequiredService<NestedMap>());
            await host.StopAsync();
        }
    }

    [Test]
    public async Task A_rename_in_two_releases_needs_a_declaration_and_its_rollback_none()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Account>("m").PutAsync(1, new(100));
        await store.Map<int, Both>("m").PutAsync(2, new());

        await Assert.ThatAsync(
            () => store.Map<int, Renamed>("m").UpdateAsync(1, old => new(old!.Balance + 5)),
            IsRefused
        );
        await store.Map<int, RenamedFixed>("m").UpdateAsync(1, old => new(old!.Balance + 5));
    }

    [Test]
    public async Task A_default_is_fixed_once_another_class_leaves_its_member_out()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, English>("m").PutAsync(1, new());
        await store.Map<int, Account>("m").PutAsync(2, new());
        Assert.That((await store.Map<int, French>("m").GetAsync(2))!.Language, Is.EqualTo("en"));
    }

    [Test]
    public async Task A_member_cannot_move_into_a_new_derived_type()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, English>("m").PutAsync(1, new());
        await Assert.ThatAsync(async () => await store.Map<int, Base>("m").GetAsync(1), IsRefused);
    }

    [Test]
    public async Task A_new_id_is_found_although_a_converter_refuses_empty_values()
    {
        ILoomStore store = SuiteStore.Open();
        JsonSerializerOptions options = new() { Converters = { new Positive() } };
        await new LoomMap<int, Of<int>>(store, "m", LoomSerializer.Json<Of<int>>(options)).PutAsync(1, new(1));
        await Assert.ThatAsync(
            async () => await new LoomMap<int, WithId>(store, "m", LoomSerializer.Json<WithId>(options)).GetAsync(1),
            IsRefused
        );
    }

    [Test]
    public async Task A_key_of_another_form_works_in_a_copy_of_the_map()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, Account> old = new(store, "m");
        await old.PutAsync(1, new(100));
        await Assert.ThatAsync(
            async () => await store.Map<string, Account>("m").GetAsync("1"),
            IsRefused.And.Message.Contains("another name")
        );

        LoomMap<string, Account> copy = new(store, "copy");
        await foreach (LoomRecord<int, Account> record in old.WithKeys())
        {
            await copy.PutAsync($"{record.Key}", record.Value);
        }

        Assert.That(await copy.GetAsync("1"), Is.EqualTo(new Account(100)));
    }

    [Test]
    public async Task A_fixed_date_is_a_default_once_it_is_declared()
    {
        ILoomStore store = SuiteStore.Open();
        await store.Map<int, Account>("m").PutAsync(1, new());
        await Assert.ThatAsync(
            async () => await store.Map<int, WithDay>("m").GetAsync(1),
            IsRefused.And.Message.Contains("DefaultValue(typeof(DateTime)")
        );
        Assert.That((await store.Map<int, WithFixedDay>("m").GetAsync(1))!.Day.Year, Is.EqualTo(2020));
    }

    [Test]
    public async Task A_private_cache_must_be_declared()
    {
        ILoomStore store = SuiteStore.Open();
        Assert.That(
            () => store.Map<int, Caching>("m"),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("Caching.sum may be state")
        );
        Assert.That(() => store.PutAsync("k", new Caching([1])), Throws.TypeOf<NotSupportedException>());

        CachingFixed value = new([1]);
        int sum = value.Sum;
        Guid id = value.Id;
        value.Parts.Add(2);
        await store.Map<int, CachingFixed>("m").PutAsync(1, value);
        CachingFixed read = (await store.Map<int, CachingFixed>("m").GetAsync(1))!;
        Assert.That((sum, read.Sum, read.Id), Is.EqualTo((1, 3, id)));
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task Only_a_writer_of_all_records_changes_the_shape_and_only_a_reader_of_all_sees_it()
    {
        await using LoomTestStore test = new();
        await test.Store.Map<string, Account>("m").PutAsync("a", new(1));
        KeyValue stored = test.Store.Range(StoredShape.Query(KeyRange.All)).KeyValues[0];
        ILoomAuth auth = test.Store.Auth;
        foreach (string name in (string[])["root", "reader", "tenant"])
        {
            await auth.AddRoleAsync(name);
            await auth.AddUserAsync(name, null);
            await auth.GrantRoleAsync(name, name);
        }

        await auth.GrantPermissionAsync("reader", new(PermissionKind.Read, KeyRange.Prefix("m/")));
        await auth.GrantPermissionAsync("tenant", new(PermissionKind.ReadWrite, KeyRange.Prefix("m/r/a")));
        await auth.EnableAsync();
        ILoomStore reader = test.Store.As(LoomIdentity.FromUser("reader"));
        ILoomStore tenant = test.Store.As(LoomIdentity.FromUser("tenant"));

        Transaction drop = StoredShape.Replace(new("m"), stored.Value, next: default);
        await Assert.ThatAsync(() => reader.TransactAsync(drop), ErrorCode.IsThrown(LoomErrorCode.PermissionDenied));
        await Assert.ThatAsync(() => tenant.TransactAsync(drop), ErrorCode.IsThrown(LoomErrorCode.PermissionDenied));
        await Assert.ThatAsync(
            async () => await tenant.RangeAsync(StoredShape.Query(new MapKeys("m").Records)),
            ErrorCode.IsThrown(LoomErrorCode.PermissionDenied)
        );
        await Assert.ThatAsync(async () => await reader.Map<string, Renamed>("m").GetAsync("a"), IsRefused);
        Assert.That(await tenant.Map<string, Account>("m").GetAsync("a"), Is.EqualTo(new Account(1)));
    }

    private sealed class NestedMap : LoomMap<int, Nested>
    {
        public NestedMap(ILoomStore store)
            : base(store, "m")
        {
            SetVersion(2);
            ReadVersion(1, LoomSerializer.Json<Account>(), old => new(old));
            AddIndex("amount", one => one.Money!.Amount);
        }
    }

    private sealed record WithFixedDay(int Amount)
    {
        [System.ComponentModel.DefaultValue(typeof(DateOnly), "2020-01-01")]
        public DateOnly Day { get; init; } = new(2020, 1, 1);
    }

    private sealed record Both(int Amount = 0, int Balance = 0);

    [JsonDerivedType(typeof(Derived), "derived")]
    private record Base(int Amount = 0);

    private sealed record Derived(string Language = "en") : Base;

    private sealed class Positive : JsonConverter<int>
    {
        public override int Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetInt32() is > 0 and int number ? number : throw new JsonException();

        public override void Write(Utf8JsonWriter writer, int value, JsonSerializerOptions options) =>
            writer.WriteNumberValue(value);
    }

    private sealed record Caching(List<int> Parts)
    {
        private int? sum;

        public int Sum => sum ??= Parts.Sum();
    }

    private sealed record CachingFixed(List<int> Parts)
    {
        [JsonIgnore]
        private int? sum;

        [JsonInclude]
        private Guid? id;

        public int Sum => sum ??= Parts.Sum();

        public Guid Id => id ??= Guid.NewGuid();
    }
}
