using System.Globalization;
using System.Text;
using Loom.Testing;
using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Calls that compile in more than one way do what their caller means.</summary>
[OnEachStore]
internal sealed class ShortCallTests
{
    private static readonly byte[] Key = [(byte)'k'];

    [TestCase("hello", "hello")]
    [TestCase("", "")]
    [TestCase("grüß \"dich\"", "grüß \"dich\"")]
    [TestCase("\"", "\"")]
    [TestCase("\"a\"", "\"a\"")]
    public async Task Text_is_stored_as_it_is_and_comes_back(string text, string stored)
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync("k", text);
        await store.TransactAsync(t => t.When(Conditions.Value("k") == text).Put("copy", text));

        foreach (string key in (string[])["k", "copy"])
        {
            Assert.That(Encoding.UTF8.GetString(store.Local().Get(key)!.Value.Span), Is.EqualTo(stored));
            Assert.That(await store.GetAsync<string>(key), Is.EqualTo(text));
        }
    }

    [TestCase("\"gr\\u00FC\\u00DF\"")]
    [TestCase("\"a\", \"b\"")]
    public async Task The_text_of_another_client_keeps_its_quotes_and_escapes(string stored)
    {
        ILoomStore store = SuiteStore.Open();
        await store.PutAsync(Key, Encoding.UTF8.GetBytes(stored), CancellationToken.None);
        Assert.That(store.Local().Get<string>("k"), Is.EqualTo(stored));
    }

    [Test]
    public async Task Bytes_of_every_kind_are_stored_as_they_are()
    {
        ILoomStore store = SuiteStore.Open();
        byte[] value = [0, 255];
        await store.PutAsync("array", value);
        await store.PutAsync("memory", value.AsMemory());
        await store.PutAsync("read-only", (ReadOnlyMemory<byte>)value);
        await store.PutAsync("segment", new ArraySegment<byte>([7, 0, 255], 1, 2));

        RangeResult all = await store.RangeAsync(KeyRange.From("a"));
        Assert.That(all.KeyValues.Select(pair => pair.Value.ToArray()), Is.EqualTo(Enumerable.Repeat(value, 4)));
    }

    [Test]
    public async Task A_key_is_never_taken_as_a_prefix()
    {
        ILoomStore store = SuiteStore.Open();
        Revision first = await store.PutAsync("k/1", 1);
        await store.PutAsync("k", 2);

        Assert.That((await FirstAsync(store.WatchAsync<int>("k", first))).Changes[0].Value, Is.EqualTo(2));
        Assert.That((await FirstAsync(store.WatchAsync(Key, first))).Events[0].KeyValue.Key.ToArray(), Is.EqualTo(Key));
        Assert.That((await store.DeleteAsync(Key), await store.DeleteAsync(Key)), Is.EqualTo((true, false)));
        await store.CommitAsync(t => t.Delete(Key));
        Assert.That(store.RawKeys(), Is.EqualTo(["k/1"]));
    }

    [Test]
    public async Task A_record_of_a_map_and_a_fenced_value_end_with_their_lease()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> users = new(store, "users");
        users.AddIndex("age", user => user.Age);
        LeaseGrant lease = await store.Leases.GrantAsync(TimeSpan.FromHours(1));
        await using (LockHandle held = await new LoomLock(store, "lock").AcquireAsync())
        {
            await held.Fenced.PutAsync("item", new Item("apple", 1), lease.Id);
        }

        Revision at = await users.PutAsync(1, new User("ann", 30), lease.Id);
        Assert.That(await users.GetRecordAsync(1), Is.EqualTo(new LoomRecord<int, User>(1, new("ann", 30), at)));
        Assert.That(store.RawKeys(), Has.Length.EqualTo(2));
        await store.Leases.RevokeAsync(lease.Id);
        Assert.That(store.RawKeys(), Is.Empty);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_read_that_names_no_consistency_is_never_stale()
    {
        await using LoomTestCluster cluster = new();
        LoomStore south = cluster["south"];
        await south.PutAsync("k", 1);
        cluster.Cut("south");
        await cluster.AdvanceAsync(TimeSpan.FromSeconds(10));
        LoomMap<int, int> map = new(south, "map");
        Func<Task>[] reads =
        [
            async () => await south.GetAsync(Key),
            async () => await south.GetAsync(Key, default),
            async () => await south.GetAsync("k"),
            async () => await south.GetAsync<int>("k"),
            async () => await south.GetAsync<Item>("k"),
            async () => await south.GetRecordAsync<int>("k"),
            async () => await south.RangeAsync(KeyRange.All),
            async () => await map.GetAsync(1),
            async () => await map.GetRecordAsync(1),
        ];

        Assert.That(await south.GetAsync("k", ReadConsistency.Local), Is.Not.Null);
        foreach (Func<Task> read in reads)
        {
            Assert.That(async () => await read(), Shop.Refused(LoomErrorCode.NoQuorum));
        }
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void A_revision_and_a_member_id_take_the_formats_of_numbers() =>
        Assert.That(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{new Revision(1234)} {new Revision(1234):N0} {new MemberId(26)} {new MemberId(26):x4}"
            ),
            Is.EqualTo("1234 1,234 1a 001a")
        );

    [TestCase(LoomErrorCode.NoQuorum, WriteOutcome.NotApplied, true)]
    [TestCase(LoomErrorCode.NotInitialized, WriteOutcome.NotApplied, true)]
    [TestCase(LoomErrorCode.NoQuorum, WriteOutcome.Unknown, false)]
    [TestCase(LoomErrorCode.NoSpace, WriteOutcome.Unknown, false)]
    [TestCase(LoomErrorCode.NoSpace, WriteOutcome.NotApplied, false)]
    [TestCase(LoomErrorCode.Stopped, WriteOutcome.Unknown, false)]
    [Needs(Need.OwnStore)]
    public void An_exception_begins_with_its_code_and_says_whether_to_try_again(
        LoomErrorCode code,
        WriteOutcome outcome,
        bool isTransient
    )
    {
        LoomException exception = new(code, "Words.", outcome);
        Assert.That((exception.Message, exception.IsTransient), Is.EqualTo(($"LOOM{(int)code}: Words.", isTransient)));
    }

    private static async Task<T> FirstAsync<T>(IAsyncEnumerable<T> watch)
    {
        await using IAsyncEnumerator<T> changes = watch.GetAsyncEnumerator();
        await changes.MoveNextAsync();
        return changes.Current;
    }
}
