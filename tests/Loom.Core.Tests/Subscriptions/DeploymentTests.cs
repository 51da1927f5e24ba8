using System.Text.Json;
using Loom.Store.Apply;
using Loom.Store.Mvcc;
using Loom.Store.Replica;
using Loom.Store.Tests.Hosting;
using Loom.Testing.Storage;
using Loom.TestSupport;
using Microsoft.Extensions.Time.Testing;
using NUnit.Framework;

namespace Loom.Core.Tests.Subscriptions;

/// <summary>
/// Goal: a target equals its map after each deployment and rollback, or the subscription says what it waits for. Method:
/// processes with different classes feed one target, on a clock that the test moves.
/// </summary>
[FixtureLifeCycle(LifeCycle.InstancePerTestCase)]
internal sealed class DeploymentTests : IAsyncDisposable
{
    private readonly FakeTimeProvider time = new();
    private readonly Mirror<object> target = new();
    private readonly LoomStore store;

    public DeploymentTests()
    {
        LoomStateMachine machine = new(new KeyIndex(), new MemoryRecordStore());
        store = new LoomStore(new StoreReplica(new ImmediateNode(machine), machine, new LoomOptions(), time: time));
    }

    public ValueTask DisposeAsync() => store.DisposeAsync();

    [Test]
    public async Task A_new_version_reaches_all_rows_with_one_copy_although_old_and_new_servers_take_turns()
    {
        await Map<Post>().PutAsync(1, new("a"));
        await using IAsyncDisposable old = Run(Map<Post>());
        await RowsAsync(new Post("a"));
        await Map<WithLanguage>().PutAsync(2, new("b", "de"));
        await Map<Post>().PutAsync(2, new("c"));
        await ErrorAsync("'Language'");
        Assert.That(target.Changes, Is.Empty);

        int calls = 0;
        target.Before = _ => ++calls % 3 == 0 ? Task.CompletedTask : throw new IOException("The database is away.");
        await using IAsyncDisposable deployed = Run(Map<WithLanguage>(), version: 2);

        await RowsAsync(new WithLanguage("a"), new WithLanguage("c", "de"));
        Assert.That(target.Batches.Count(batch => batch.Changes.Count == 0), Is.EqualTo(2), "copies that have started");
        Assert.That(target.Changes[0].Value, Is.EqualTo(new WithLanguage("b", "de")));
    }

    [Test]
    public async Task A_changed_class_sends_only_the_changes_and_none_without_its_new_member()
    {
        await Map<Post>().PutAsync(1, new("a"));
        await using (Run(Map<Post>()))
        {
            await RowsAsync(new Post("a"));
            await Map<WithLanguage>().PutAsync(2, new("b", "de"));
            await ErrorAsync("'Language'");
        }

        await FeedAsync(Map<WithLanguage>(), new Post("a"), new WithLanguage("b", "de"));
        LoomMap<int, string> titles = Map<string>();
        titles.SetVersion(2);
        titles.ReadVersion(1, LoomSerializer.Json<WithLanguage>(), post => post.Title);
        await titles.PutAsync(3, "c");
        await FeedAsync(titles, new Post("a"), new WithLanguage("b", "de"), "c");

        Assert.That(target.Copies, Has.Length.EqualTo(1));
    }

    [Test]
    public async Task An_unknown_member_with_its_default_stops_no_old_server_unless_it_was_just_set_back()
    {
        await Map<WithLanguage>().PutAsync(1, new("a"));
        await using (Run(Map<Post>()))
        {
            await RowsAsync(new Post("a"));
            await Map<WithLanguage>().PutAsync(1, new("b"));
            await RowsAsync(new Post("b"));
        }

        await Map<WithLanguage>().PutAsync(1, new("b", "de"));
        await FeedAsync(Map<WithLanguage>(), new WithLanguage("b", "de"));
        await Map<WithLanguage>().PutAsync(1, new("b"));
        await using (Run(Map<Post>()))
        {
            await ErrorAsync("'Language'");
        }

        await FeedAsync(Map<WithLanguage>(), new WithLanguage("b"));
    }

    [Test]
    public async Task A_rollback_and_the_next_deployment_each_cost_one_copy_and_lose_no_change()
    {
        await Map<Post>().PutAsync(1, new("a"));
        await FeedVersionAsync(2, Map<WithLanguage>(), new WithLanguage("a"));
        await Map<Post>().PutAsync(2, new("b"));
        await Map<Post>().PutAsync(2, new("c"));

        await using (await RollBackAsync(Map<Post>()))
        {
            await RowsAsync(new Post("a"), new Post("c"));
            await Map<WithLanguage>().PutAsync(1, new("a", "de"));
            await ErrorAsync("'Language'");
            time.Advance(TimeSpan.FromMinutes(5));
            await Wait.UntilAsync(() => store.Subscriptions() is [{ LagSeconds: >= 300, Error: not null }]);
        }

        await FeedVersionAsync(2, Map<WithLanguage>(), new WithLanguage("a", "de"), new WithLanguage("c"));
        object[] changes = [new Post("b"), new Post("c"), new WithLanguage("a", "de")];
        Assert.That(target.Changes.Select(change => change.Value), Is.EqualTo(changes));
        Assert.That(target.Copies, Has.Length.EqualTo(3));
    }

    [Test]
    public async Task Rows_that_were_delivered_without_a_member_get_it_with_the_advised_version()
    {
        await Map<WithLanguage>().PutAsync(1, new("a", "de"));
        await using (Run(Map<Post>()))
        {
            await ErrorAsync("raise the version of the subscription");
        }

        SubscriptionOptions options = Mirror<object>.Options();
        options.IgnoresUnknownProperties = true;
        await using (Run(Map<Post>(), options))
        {
            await RowsAsync(new Post("a"));
        }

        await FeedVersionAsync(2, Map<WithLanguage>(), new WithLanguage("a", "de"));
    }

    [Test]
    public async Task An_old_server_skips_no_value_of_a_newer_type_although_the_record_has_changed_again(
        [Values] bool isRolledBack
    )
    {
        await Map<Shapes.Of<int>>().PutAsync(1, new(1));
        await FeedAsync(Map<Shapes.Of<int>>(), new Shapes.Of<int>(1));
        await Map<Shapes.Was<decimal>>().PutAsync(1, new(2.5m));
        await Map<Shapes.Was<decimal>>().PutAsync(1, new(3));
        await using (Run(Map<Shapes.Of<int>>()))
        {
            await ErrorAsync("set SubscriptionOptions.IgnoresUnknownProperties");
        }

        SubscriptionOptions options = Mirror<object>.Options();
        options.IgnoresUnknownProperties = true;
        await using IAsyncDisposable next = isRolledBack
            ? Run(Map<Shapes.Of<int>>(), options)
            : Run(Map<Shapes.Was<decimal>>());

        await RowsAsync(isRolledBack ? new Shapes.Of<int>(3) : new Shapes.Was<decimal>(3));
        Assert.That(
            target.Changes.Any(one => Equals(one.Value, new Shapes.Was<decimal>(2.5m))),
            Is.EqualTo(!isRolledBack)
        );
    }

    [Test]
    public async Task A_class_with_only_some_members_continues_after_either_declaration(
        [Values("IgnoresUnknownProperties", "LoomRemoved")] string advice,
        [Values] bool isMessagePack
    )
    {
        await Open<WithLanguage>().PutAsync(1, new("a", "de"));
        await using (Run(Open<Post>()))
        {
            await ErrorAsync(advice);
        }

        SubscriptionOptions options = Mirror<object>.Options();
        options.IgnoresUnknownProperties = true;
        bool isRemoved = advice == "LoomRemoved";
        await using IAsyncDisposable declared = isRemoved ? Run(Open<WithoutLanguage>()) : Run(Open<Post>(), options);

        await RowsAsync(isRemoved ? new WithoutLanguage("a") : new Post("a"));

        LoomMap<int, T> Open<T>() => isMessagePack ? new(store, "m", LoomSerializer.MessagePack<T>()) : Map<T>();
    }

    [Test]
    public async Task A_target_never_has_dozens_beside_pieces_and_is_not_cleared_by_a_process_that_cannot_fill_it()
    {
        LoomMap<int, int> dozens = Map<int>();
        LoomMap<int, int> pieces = Map<int>();
        pieces.SetVersion(2, (_, bytes) => 12 * JsonElement.Parse(bytes.Span).GetInt32());
        await dozens.PutAsync(1, 2);
        await FeedAsync(dozens, 2);
        await FeedVersionAsync(2, pieces, 24);
        await using (await RollBackAsync(dozens))
        {
            await RowsAsync(2);
        }

        await pieces.PutAsync(2, 5);
        await FeedVersionAsync(2, pieces, 24, 5);
        await using IAsyncDisposable old = await RollBackAsync(dozens);

        await ErrorAsync("has version 2");
        await RowsAsync(24, 5);
    }

    [Test]
    public async Task A_version_that_cannot_read_the_map_costs_the_other_one_no_copy()
    {
        await Map<WithLanguage>().PutAsync(1, new("a", "de"));
        await FeedAsync(Map<WithLanguage>(), new WithLanguage("a", "de"));
        await using (Run(Map<Post>(), version: 2))
        {
            await ErrorAsync("'Language'");
        }

        await Map<WithLanguage>().PutAsync(1, new("b", "de"));
        await FeedAsync(Map<WithLanguage>(), new WithLanguage("b", "de"));

        Assert.That(target.Copies, Has.Length.EqualTo(1));
    }

    [Test]
    public async Task A_new_version_begins_an_unfinished_copy_again()
    {
        await Map<int>().PutAsync(1, 1);
        target.Before = batch => batch.EndsCopy ? throw new IOException("The database is away.") : Task.CompletedTask;
        await using (Run(Map<int>()))
        {
            await ErrorAsync(nameof(IOException));
        }

        target.Before = _ => Task.CompletedTask;
        await FeedVersionAsync(2, Map<int>(), 1);

        Assert.That(target.Copies, Is.EqualTo(["The version of the subscription has changed from 1 to 2."]));
    }

    [Test]
    public async Task A_server_that_gives_way_does_not_hide_the_error_of_the_newer_one()
    {
        target.Before = _ => throw new IOException("The column is missing.");
        await using (Run(Map<WithLanguage>(), version: 2))
        {
            await ErrorAsync(nameof(IOException));
        }

        WarningLines log = new();
        SubscriptionOptions options = Mirror<object>.Options();
        options.LoggerFactory = log;
        await using IAsyncDisposable old = Run(Map<Post>(), options);
        await Wait.UntilAsync(() => log.Text.Contains("stands again", StringComparison.Ordinal));

        Assert.That(store.Subscriptions().Single().Error, Is.EqualTo(nameof(IOException)));
    }

    [Test]
    public async Task A_class_that_does_not_fit_the_shape_never_reaches_the_target()
    {
        await Map<Post>().PutAsync(1, new("a"));

        await using IAsyncDisposable renamed = Run(Map<Renamed>());

        await ErrorAsync(nameof(Renamed.Heading));
        Assert.That(target.Batches, Is.Empty);
    }

    [Test]
    public async Task A_restored_target_gets_a_copy_although_the_map_does_not_change()
    {
        await Map<int>().PutAsync(1, 1);
        await using IAsyncDisposable running = Run(Map<int>());
        await RowsAsync(1);

        target.Position = target.Batches[0].Position;

        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMinutes(1));
            return target.Copies.Length == 2;
        });
    }

    [TestCase("bcde", 0)]
    [TestCase("eabc", 0)]
    [TestCase("b-cd", 0)]
    [TestCase("bacd", 1)]
    [TestCase("bcda", 1)]
    [TestCase("badc", 2)]
    public async Task Unique_values_move_between_the_rows_of_a_target_that_checks_each_row(string titles, int swaps)
    {
        LoomMap<int, Post> posts = Map<Post>();
        _ = posts.AddIndex("title", post => post.Title, unique: true);
        target.Before = RequireUniqueAsync;
        await FeedAsync(Map<Post>(), await WriteAsync("abcd"));
        object[] rows = await WriteAsync(titles);
        await using (Run(Map<Post>()))
        {
            await (swaps == 0 ? RowsAsync(rows) : ErrorAsync(nameof(SubscriptionOptions.SplitsSwaps)));
        }

        SubscriptionOptions options = Mirror<object>.Options();
        options.SplitsSwaps = true;
        await using IAsyncDisposable advised = Run(Map<Post>(), options);

        await RowsAsync(rows);
        Assert.That(target.Changes, Has.Length.EqualTo(titles.Length + swaps));

        async Task<object[]> WriteAsync(string letters)
        {
            await store.CommitAsync(t =>
            {
                foreach ((int key, char letter) in letters.Index())
                {
                    if (letter == '-')
                    {
                        t.Delete(posts, key);
                    }
                    else
                    {
                        t.Put(posts, key, new Post($"{letter}"));
                    }
                }
            });
            return await posts.Select(one => (object)one).ToArrayAsync();
        }
    }

    private Task RequireUniqueAsync(SubscriptionBatch<int, object> batch)
    {
        Dictionary<int, object> rows = new(target.Rows);
        foreach (LoomChange<int, object> change in batch.Changes)
        {
            rows.Remove(change.Key);
            if (change.Value is { } row)
            {
                rows[change.Key] = rows.ContainsValue(row) ? throw new IOException("Duplicate value.") : row;
            }
        }

        return Task.CompletedTask;
    }

    private LoomMap<int, T> Map<T>() => store.Map<int, T>("m");

    private IAsyncDisposable Run<T>(LoomMap<int, T> map, SubscriptionOptions? options = null, int version = 1) =>
        target.Run(map, value => value!, options, version);

    private Task FeedAsync<T>(LoomMap<int, T> map, params object[] rows) => FeedVersionAsync(1, map, rows);

    private async Task FeedVersionAsync<T>(int version, LoomMap<int, T> map, params object[] rows)
    {
        await using IAsyncDisposable running = Run(map, version: version);
        await RowsAsync(rows);
    }

    /// <summary>Starts an old process, and lets the time pass for which it gives way to newer ones.</summary>
    private async Task<IAsyncDisposable> RollBackAsync<T>(LoomMap<int, T> map)
    {
        IAsyncDisposable running = Run(map);
        await ErrorAsync("gives way");
        time.Advance(2 * Mirror<object>.Options().MaxRestartDelay);
        return running;
    }

    private async Task RowsAsync(params object[] rows) =>
        await Wait.UntilAsync(() => target.Rows.Select(row => row.Value).SequenceEqual(rows), Describe);

    private async Task ErrorAsync(string part) =>
        await Wait.UntilAsync(
            () => store.Subscriptions() is [{ Error: { } error }] && error.Contains(part, StringComparison.Ordinal),
            Describe
        );

    private string Describe() =>
        $"another state than {string.Join(", ", target.Rows)} of {store.Subscriptions().SingleOrDefault()}";
}

public sealed record Post(string Title);

public sealed record WithLanguage(string Title, string Language = "en");

[LoomRemoved("Language")]
public sealed record WithoutLanguage(string Title);

internal sealed record Renamed(string Heading = "");
