using Loom.Core.Model;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;
using LaterStage = Loom.Core.Tests.Records.SerializerTests.LaterStage;
using Stage = Loom.Core.Tests.Records.SerializerTests.Stage;

namespace Loom.Core.Tests.Records;

/// <summary>Indexes agree with their records, whatever writes them.</summary>
[OnEachStore]
internal sealed class LoomIndexTests
{
    /// <summary>Random writes of three processes. The history is then checked at every revision.</summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task Indexes_agree_with_the_records_at_every_revision()
    {
        ILoomStore store = SuiteStore.Open();
        await Task.WhenAll(Enumerable.Range(1, 3).Select(seed => Task.Run(() => WriteAtRandomAsync(store, seed))));

        Users users = new(store);
        Assert.That(store.Local().Status.Revision.Number, Is.GreaterThan(50));
        for (Revision at = new(1); at <= store.Local().Status.Revision; at = at.Next)
        {
            IReadOnlyList<LoomRecord<int, User>> all = (
                await users.Map.AtRevision(at).WithKeys().ToPageAsync(100)
            ).Items;
            LoomQuery<int, User> byAge = users.Map.OrderBy(user => user.Age).AtRevision(at);
            LoomQuery<int, User> byEmail = users.Map.OrderBy(user => user.Email).AtRevision(at);
            Assert.That(await byAge.WithKeys().ToListAsync(), Is.EqualTo(all.OrderBy(r => r.Value.Age)));
            Assert.That(
                await byEmail.WithKeys().ToListAsync(),
                Is.EqualTo(all.OrderBy(r => r.Value.Email, StringComparer.Ordinal))
            );
            if (all.Count > 0)
            {
                Assert.That(
                    await byAge.ExplainAsync(),
                    Has.Property("IndexName").EqualTo("age").And.Property("RecordsRead").EqualTo(all.Count)
                );
                Assert.That(
                    await byEmail.ExplainAsync(),
                    Has.Property("IndexName").EqualTo("email").And.Property("RecordsRead").EqualTo(all.Count)
                );
            }
        }

        for (int key = 0; key < 4; key++)
        {
            await users.Map.DeleteAsync(key);
        }

        Assert.That(store.RawKeys(), Is.Empty);
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task A_unique_value_that_is_taken_during_the_write_is_not_taken_twice([Values] bool commits)
    {
        ILoomStore store = SuiteStore.Open();
        ILoomReplica slow = BeforeFirstTransaction(store, async () =>
            await new Users(store).Map.PutAsync(1, new User("a", 1))
        );
        LoomMap<int, User> map = new Users(slow).Map;
        User second = new("a", 2);

        Assert.That(
            async () =>
                await (
                    commits
                        ? slow.CommitAsync(t =>
                        {
                            t.Put("other", 1);
                            t.Put(map, 2, second);
                        })
                        : (Task)map.PutAsync(2, second)
                ),
            Refused(LoomErrorCode.UniqueViolation).And.Message.Contains("email")
        );
        Assert.That(store.Local().Status.Revision.Number, Is.EqualTo(2), "only the winner");
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_commit_replaces_the_entries_of_a_record_that_changes_just_before_it([Values] bool deduplicates)
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        node.Deduplicates = deduplicates;
        ILoomReplica slow = BeforeFirstTransaction(store, async () =>
            await new Users(store).Map.PutAsync(9, new User("old", 1))
        );
        Users users = new(slow);

        Revision committed = await slow.CommitAsync(async t =>
        {
            for (int key = 0; key < 10; key++)
            {
                t.Put(users.Map, key, new User($"u{key}", 2));
            }

            await t.UpdateAsync<int>("count", old => old + 1);
        });

        Assert.That(committed.Number, Is.EqualTo(3), "the other writer, and this commit");
        Assert.That((store.Get<int>("count"), users.Map.Get(9)!.Email), Is.EqualTo((1, "u9")));
        Assert.That(store.Entries("users"), Has.Length.EqualTo(20));
    }

    [Test]
    public async Task A_commit_that_puts_a_record_and_then_deletes_it_leaves_no_entry_behind()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, User> map = new Users(store).Map;
        await store.CommitAsync(t =>
        {
            t.Put(map, 1, new User("a", 1));
            t.Delete(map, 1);
        });
        Assert.That(store.RawKeys(), Is.Empty);
    }

    [Test]
    public async Task A_commit_with_a_wrong_read_of_its_own_is_not_repeated()
    {
        ILoomStore store = SuiteStore.Open();
        RangeQuery future = new(KeyRange.All) { Revision = new Revision(int.MaxValue) };
        Assert.That(
            async () =>
                await store.CommitAsync(async t =>
                {
                    await t.UpdateAsync<int>("n", n => n);
                    await t.RangeAsync(future);
                }),
            Throws.InvalidOperationException.With.Message.Contains("a later revision")
        );
    }

    [Test]
    public async Task A_put_with_a_revision_keeps_the_indexes_and_reports_a_changed_record()
    {
        ILoomStore store = SuiteStore.Open();
        Users users = new(store);

        Task<bool> PutIfAsync(int key, string email, Revision? expected) =>
            store.CommitAsync(async t =>
            {
                bool isUnchanged = (await t.GetRecordAsync(users.Map, key))?.Revision == expected;
                if (isUnchanged)
                {
                    t.Put(users.Map, key, new User(email, 1));
                }

                return isUnchanged;
            });
        Assert.That(await PutIfAsync(1, "a", null), Is.True);
        Assert.That(async () => await PutIfAsync(2, "a", null), Refused(LoomErrorCode.UniqueViolation));
        Assert.That(await PutIfAsync(1, "b", null), Is.False);
        Assert.That(await PutIfAsync(1, "c", (await users.Map.GetRecordAsync(1))!.Revision), Is.True);
        Assert.That(store.Entries("users"), Has.Length.EqualTo(2).And.Contain("email=c"));
    }

    /// <summary>After a compaction, the query can return only the records that it has read in advance. So they can be counted.</summary>
    [Test]
    [Category(Tier.Slow)]
    public async Task A_query_of_an_index_holds_only_one_large_record_at_a_time()
    {
        const int Records = 80;
        const int RecordBytes = 512 << 10;
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, string> map = new(store, "m");
        map.AddIndex("length", value => value.Length);
        for (int key = 0; key < Records; key++)
        {
            await map.PutAsync(key, new string('x', RecordBytes - 2));
        }

        Assert.That(
            await map.OrderBy(value => value.Length).KeysByIndexAsync("length"),
            Is.EqualTo(Enumerable.Range(0, Records))
        );

        int held = 0;
        await Assert.ThatAsync(
            async () =>
            {
                await foreach (string _ in map.OrderBy(value => value.Length))
                {
                    held++;
                    await store.Local().Maintenance.CompactAsync(await store.PutAsync("other", held));
                }
            },
            Throws
                .InstanceOf<LoomException>()
                .With.Property(nameof(LoomException.Code))
                .EqualTo(LoomErrorCode.Compacted)
        );
        Assert.That(held, Is.EqualTo(1));
    }

    [Test]
    public async Task A_changed_list_of_any_length_changes_only_the_entries_that_differ([Values(3, 200)] int length)
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int[]> map = new(store, "m");
        map.AddListIndex("n", numbers => numbers);
        await map.PutAsync(1, [.. Enumerable.Range(0, length)]);
        Revision first = store.Local().Status.Revision;

        await map.PutAsync(1, [.. Enumerable.Range(2, length)]);

        Assert.That(store.Entries("m"), Is.EqualTo(Enumerable.Range(2, length).Select(number => $"n={number:d20}")));
        string index = map.Layout.Indexes.All[0].Id;
        foreach (int number in (int[])[2, length - 1, length])
        {
            KeyRange entries = new MapKeys("m").Entries(index, System.Text.Encoding.UTF8.GetBytes($"{number:d20}"));
            Compare isOld = new(entries, CompareTarget.Mod, CompareOperator.Less, first.Next.Number)
            {
                Source = RangeSource.Index,
            };
            Assert.That((await store.TransactAsync(new([isOld], [], []))).Succeeded, Is.EqualTo(number < length));
        }
    }

    [Test]
    public async Task A_refused_commit_leaves_no_entry_for_the_next_write()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, int> map = new(store, "m");
        map.AddIndex("n", number => number);
        await map.PutAsync(1, 1);

        // The entries of the first record are worked out before the second one is refused.
        await Assert.ThatAsync(
            () =>
                store.CommitAsync(t =>
                {
                    t.Put(map, 2, 2);
                    t.Put(RecordKey("m", 3), "no JSON");
                }),
            Refused(LoomErrorCode.OutdatedMap)
        );
        await map.PutAsync(4, 4);

        Assert.That(store.Entries("m"), Is.EqualTo(new[] { $"n={1:d20}", $"n={4:d20}" }));
    }

    [Test]
    public async Task An_update_in_place_moves_the_entry()
    {
        ILoomStore store = SuiteStore.Open();
        LoomMap<int, string[]> map = new(store, "m");
        map.AddIndex("first", texts => texts[0], unique: true);
        await map.PutAsync(1, ["a"]);
        await map.UpdateAsync(1, old =>
        {
            old![0] = "b";
            return old;
        });
        Assert.That(store.Entries("m"), Is.EqualTo(new[] { "first=b" }));
    }

    [Test]
    public async Task A_record_that_cannot_be_read_can_be_replaced()
    {
        ILoomStore store = SuiteStore.Open();
        Users users = new(store);
        await users.Map.PutAsync(1, new User("a", 9));
        await store.CorrectAsync("users", 1, """{"Notes":1}""");
        Assert.That(async () => await users.Map.UpdateAsync(1, old => old), Refused(LoomErrorCode.UnreadableRecord));
        await users.Map.PutAsync(1, new User("a", 1));
        Assert.That(await users.Map.OrderBy(user => user.Age).KeysByIndexAsync("age"), Is.EqualTo([1]));
        Assert.That(store.Entries("users"), Has.Length.EqualTo(2));
    }

    /// <summary>The old server lacks a member of an enum. As a name it cannot read it.</summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_server_that_cannot_tell_the_entries_of_a_record_leaves_none_behind(
        [Values("put", "delete", "commit")] string way,
        [Values] bool byName
    )
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new() { JsonOptions = byName ? null : new() });
        LoomMap<int, LaterStage> newer = new(store, "m");
        LoomMap<int, Stage> older = new(store, "m");
        foreach (bool unique in new[] { true, false })
        {
            newer.AddIndex($"{unique}", (key, _) => key, unique);
            older.AddIndex($"{unique}", (key, _) => key, unique);
        }

        await older.PutAsync(1, Stage.New);
        await newer.PutAsync(1, byName ? LaterStage.Checked : LaterStage.Paid);
        await (
            way switch
            {
                "put" => (Task)older.PutAsync(1, Stage.New),
                "delete" => older.DeleteAsync(1),
                _ => store.CommitAsync(t =>
                {
                    t.Delete(older, 1);
                    t.Put("n", store.Get<int>("n"));
                }),
            }
        );
        Assert.That(store.Entries("m"), Has.Length.EqualTo(way == "put" ? 2 : 0).And.All.EndWith("1"));
    }

    private static async Task WriteAtRandomAsync(ILoomStore store, int seed)
    {
        Random random = new(seed);
        ILoomReplica process = OtherProcess.Of(store, _ => Thread.Yield());
        LoomMap<int, User> map = new Users(process).Map;
        for (int i = 0; i < 50; i++)
        {
            int key = random.Next(4);
            User user = new(
                random.Next(8) is var n && n < 6 ? $"e{n}" : null,
                random.Next(-1, 2),
                new string('x', random.Next(5) == 0 ? 300 : 0)
            );
            try
            {
                await (
                    random.Next(5) switch
                    {
                        0 => (Task)map.DeleteAsync(key),
                        1 => map.UpdateAsync(key, old => user with { Age = (old?.Age ?? 0) + 1 }),
                        2 => process.CommitAsync(t =>
                        {
                            t.Put(map, key, user with { Notes = "" });
                            t.Delete(map, (key + 1) % 4);
                        }),
                        _ => map.PutAsync(key, user),
                    }
                );
            }
            catch (LoomException exception) when (exception.Code is LoomErrorCode.UniqueViolation)
            {
                // The email is taken.
            }
        }
    }

    private sealed class Users
    {
        public Users(ILoomStore store)
        {
            Map = new LoomMap<int, User>(store, "users");
            Map.AddIndex("email", user => user.Email, unique: true);
            Map.AddIndex("age", user => user.Age);
        }

        public LoomMap<int, User> Map { get; }
    }
}
