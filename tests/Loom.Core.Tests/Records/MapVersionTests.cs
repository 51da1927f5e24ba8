using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.MapDefinitionTests;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>Version 1 of a map has ages in years, and version 2 in months. The JSON of both looks the same.</summary>
[OnEachStore]
internal sealed class MapVersionTests
{
    [Test]
    [Needs(Need.Replica)]
    public async Task An_old_record_is_upgraded_once_by_every_read_and_stays_as_it_is([Values(0, 600)] int notes)
    {
        ILoomStore store = SuiteStore.Open();
        User years = new("ann", 2, new string('x', notes));
        User months = years with { Age = 24 };
        Revision at = await Plain(store).PutAsync(1, years);
        LoomMap<int, User> map = Second(store);
        LoomIndex byEmail = map.AddIndex("email", user => user.Email);
        await byEmail.RebuildAsync();

        User? inCommit = null;
        await store.CommitAsync(async t => inCommit = await t.GetAsync(map, 1));
        await using IAsyncEnumerator<LoomChangeSet<int, User>> watch = map.WatchAsync(at).GetAsyncEnumerator();
        await watch.MoveNextAsync();
        User? indexed = await map.FirstOrDefaultAsync(user => user.Email == "ann");
        Assert.That(
            new[] { await map.GetAsync(1), inCommit, watch.Current.Changes[0].Value, indexed },
            Is.All.EqualTo(months)
        );
        Assert.That(await Plain(store).GetRecordAsync(1), Is.EqualTo(new LoomRecord<int, User>(1, years, at)));

        await map.UpdateAsync(1, old => old! with { Age = old.Age + 1 });
        Assert.That((await map.GetAsync(1))!.Age, Is.EqualTo(25));
        Assert.That(await map.Where(user => user.Email == "ann").KeysByIndexAsync("email"), Is.EqualTo([1]));
        Assert.That(() => Plain(store).Get(1), Refused(LoomErrorCode.OutdatedMap).And.Message.Contains("version 2"));
        Assert.That(async () => await Plain(store).KeysAsync(), Refused(LoomErrorCode.OutdatedMap));
    }

    /// <summary>The newer record comes after the old writer has made its transaction.</summary>
    [TestCaseSource(typeof(MapDefinitionTests), nameof(Ways))]
    public async Task An_older_writer_cannot_replace_a_newer_record(string way)
    {
        ILoomStore store = SuiteStore.Open();
        await Plain(store).PutAsync(1, new User("bob", 1));
        User newer = new("bob", 13);
        ILoomReplica old = BeforeFirstTransaction(store, async () => await Second(store).PutAsync(1, newer));

        // The conditional put first meets another revision, and returns null. At the new revision it is refused too.
        await (way == "unchanged" ? Writes[way](old, Plain(old)) : Task.CompletedTask);
        Revision now = store.Local().Status.Revision;
        Assert.That(
            () => way == "unchanged" ? Plain(old).PutIfUnchangedAsync(1, newer, now) : Writes[way](old, Plain(old)),
            Refused(LoomErrorCode.OutdatedMap)
        );
        Assert.That(await Second(store).GetAsync(1), Is.EqualTo(newer));
        Assert.That(store.RawKeys(), Has.Length.EqualTo(1));
    }

    [Test]
    public async Task An_older_writer_goes_on_with_all_other_records()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> old = Plain(store);
        await Second(store).PutAsync(1, new User(null, 12));
        Assert.That(await old.DeleteAsync(2), Is.False);
        await old.PutAsync(2, new User(null, 2));
        await store.CommitAsync(t =>
        {
            t.Put(old, 3, new User(null, 3));
            t.Put(old, 4, new User(null, 4));
        });
        Assert.That(await Plain(store).DeleteAsync(4), Is.True);

        Assert.That(await Second(store).SumAsync(user => user.Age), Is.EqualTo(12 + 24 + 36));
        Assert.That(async () => await old.DeleteAsync(1), Refused(LoomErrorCode.OutdatedMap));
    }

    [Test]
    [Needs(Need.Replica)]
    public async Task The_upgrade_gets_the_version_and_the_bytes_that_were_written()
    {
        ILoomStore store = SuiteStore.Open();
        byte[] marked = [0xC1, .. "loom-version 2 a"u8];
        LoomMap<int, byte[]> first = new(store, "m");
        LoomMap<int, byte[]> second = new(store, "m");
        LoomMap<int, byte[]> third = new(store, "m");
        second.SetVersion(2, (_, _) => throw new InvalidOperationException("too old"));
        third.SetVersion(3, (version, bytes) => [(byte)version, .. bytes.Span]);
        await first.PutAsync(1, marked);
        await second.PutAsync(2, "a"u8.ToArray());

        Assert.That(
            store.Local().Get("m/r/00000000000000000002")!.Value.ToArray(),
            Is.EqualTo(marked),
            "a stored format"
        );
        Assert.That(await first.GetAsync(1), Is.EqualTo(marked));
        Assert.That(
            new[] { await third.GetAsync(1), await third.GetAsync(2) },
            Is.EqualTo(new byte[][] { [1, .. marked], [2, (byte)'a'] })
        );
        Assert.That(() => second.Get(1), Refused(LoomErrorCode.UnreadableRecord).And.Message.Contains("too old"));
        Assert.That(() => first.SetVersion(2, (_, _) => []), Throws.InvalidOperationException);
    }

    [Test]
    public async Task A_map_that_keeps_writing_the_old_version_loses_nothing_of_either()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> between = Second(store);
        between.KeepWritingVersion(1, LoomSerializer.Json<User>(), user => user with { Age = user.Age / 12 });
        await store.PutAsync("m/r/00000000000000000001", """{"Email":null,"Age":1,"Notes":"","Unknown":7}""");
        await between.UpdateAsync(1, old => old! with { Age = old.Age + 12 });
        await between.PutAsync(2, new User(null, 36));
        Assert.That(await Plain(store).SumAsync(user => user.Age), Is.EqualTo(2 + 3));
        Assert.That(store.Local().Get<string>("m/r/00000000000000000001"), Does.Contain("\"Unknown\":7"));
        Assert.That(
            async () => await between.PutAsync(2, new User(null, 37)),
            Throws.TypeOf<NotSupportedException>().With.Message.Contains("KeepWritingVersion")
        );

        await Second(store).UpdateAsync(1, old => old! with { Age = 25 });
        await between.UpdateAsync(1, old => old! with { Age = old.Age + 1 });
        Assert.That((await Second(store).GetAsync(1))!.Age, Is.EqualTo(26), "a record never goes back");
        Assert.That(store.Local().Get("m/r/00000000000000000001")!.Value.Span.IndexOf("Unknown"u8), Is.Negative);
        Assert.That(
            () => Plain(store).KeepWritingVersion(1, LoomSerializer.Json<User>(), user => user),
            Throws.InvalidOperationException
        );
    }

    private static LoomMap<int, User> Second(ILoomStore store)
    {
        LoomMap<int, User> map = Plain(store);
        map.SetVersion(2, (_, bytes) => InMonths(LoomSerializer.Json<User>().Deserialize(bytes)));
        return map;

        static User InMonths(User old) => old with { Age = 12 * old.Age };
    }
}
