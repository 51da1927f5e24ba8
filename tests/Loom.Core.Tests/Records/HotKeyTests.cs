using Loom.Raft;
using Loom.Store.Commands;
using NUnit.Framework;
using static Loom.Core.Tests.Records.Shop;

namespace Loom.Core.Tests.Records;

/// <summary>
/// Goal: many callers of one key take few entries, and each still has its own result (X4, X5). Method: the first write is
/// held up, so that all later callers wait together.
/// </summary>
internal sealed class HotKeyTests : HotKeyFixture
{
    [Test]
    public async Task Updates_that_wait_share_one_entry_and_each_gets_its_own_value([Values] bool deduplicates)
    {
        Node.Deduplicates = deduplicates;
        long before = Hold();
        Task<int>[] updates = [.. Enumerable.Range(0, 100).Select(_ => Increment())];
        Held.SetResult();

        Assert.That(await Task.WhenAll(updates), Is.EqualTo(Enumerable.Range(1, 100)));
        Assert.That((Store.Get<int>("n"), Node.Proposals - before), Is.EqualTo((100, 2L)));
    }

    [Test]
    public async Task An_error_of_one_function_fails_only_its_caller_and_leaves_no_trace()
    {
        Hold();
        Task first = Store.UpdateAsync<List<int>>("l", _ => [1]);
        Task<List<int>?> Append(int number, Action? then = null) => Store.UpdateAsync<List<int>>("l", list =>
            {
                list!.Add(number);
                then?.Invoke();
                return list;
            });
        Task second = Append(2),
            thrower = Append(3, () => throw new FormatException()),
            writer = Append(4, () => _ = Store.PutAsync("other"u8.ToArray(), default));
        Task<List<int>?> last = Append(5);
        Held.SetResult();

        await Task.WhenAll(first, second);
        Assert.That(async () => await thrower, Throws.TypeOf<FormatException>());
        Assert.That(async () => await writer, Throws.InvalidOperationException);
        Assert.That(await last, Is.EqualTo([1, 2, 5]));
        Assert.That(Store.RawKeys(), Is.EqualTo(["l"]));
    }

    [Test]
    public async Task A_caller_never_gets_an_exception_for_a_value_that_was_not_written()
    {
        Hold();
        Task first = Increment(),
            refused = Increment();
        Task<int> picky = Store.UpdateAsync<int>("n", old => old == 2 ? throw new FormatException() : old + 10);
        int proposals = 0;
        Node.Fault = isWrite =>
            isWrite && Node.Proposals > 0 && ++proposals == 1 ? new(RaftErrorCode.NoQuorum, "no") : null;
        Held.SetResult();

        await first;
        Assert.That(async () => await refused, Refused(LoomErrorCode.NoQuorum));
        Assert.That(async () => await picky, Refused(LoomErrorCode.NoQuorum));
    }

    [Test]
    public async Task Each_function_sees_the_ambient_values_of_its_own_caller()
    {
        AsyncLocal<string?> tenant = new();
        async Task<string?> NoteAsync(string? name)
        {
            tenant.Value = name;
            await Task.CompletedTask;
            return await Store.UpdateAsync<string>("n", old => $"{old}{tenant.Value ?? "-"}");
        }

        Hold();
        Task[] all = [NoteAsync("a"), NoteAsync("b"), NoteAsync(null), NoteAsync("c")];
        Held.SetResult();

        await Task.WhenAll(all);
        Assert.That(Store.Get<string>("n"), Is.EqualTo("ab-c"));
    }

    [Test]
    public async Task An_exception_in_a_group_counts_only_if_what_its_function_read_is_still_true()
    {
        Hold();
        Task[] earlier = [Increment(), Increment()];
        int runs = 0;
        Task<int> picky = Store.UpdateAsync<int>("n", old =>
        {
            runs++;
            return old == 2 ? throw new FormatException() : old + 1;
        });

        // Another process writes between the run of the function and the check of its reads.
        byte[] rival = CommandWriter.Encode(new PutCommand(new("n"u8.ToArray(), "10"u8.ToArray())));
        Node.Delay = () =>
        {
            Node.Delay = null;
            return Node.ProposeAsync(rival).AsTask();
        };
        Held.SetResult();

        await Task.WhenAll(earlier);
        Assert.That((await picky, runs), Is.EqualTo((12, 2)));
    }

    [Test]
    public async Task A_function_that_reads_too_many_keys_and_throws_fails_only_its_caller()
    {
        Hold();
        Task first = Increment();
        Task<int> plain = Increment();
        Task greedy = Store.UpdateAsync<int>("n", _ =>
        {
            for (int i = 0; i <= 10_000; i++)
            {
                Store.Get($"k{i}");
            }

            throw new FormatException();
        });
        Held.SetResult();

        await first;
        Assert.That(await plain, Is.EqualTo(2));
        Assert.That(async () => await greedy, Throws.Exception);
    }

    [Test]
    public async Task A_value_that_is_too_large_fails_only_its_caller()
    {
        Hold();
        Task first = Store.UpdateAsync<string>("n", _ => "a"),
            small = Store.UpdateAsync<string>("n", old => old + "b"),
            large = Store.UpdateAsync<string>("n", old => old + new string('x', 2 << 20));
        Task<string?> last = Store.UpdateAsync<string>("n", old => old + "c");
        Held.SetResult();

        await Task.WhenAll(first, small);
        Assert.That(async () => await large, Refused(LoomErrorCode.RequestTooLarge));
        Assert.That(await last, Is.EqualTo("abc"));
    }

    [Test]
    public async Task A_delete_among_them_ends_the_time_to_live_and_else_it_is_kept([Values] bool deletes)
    {
        await Store.PutAsync("n", "a", TimeSpan.FromHours(1));
        Hold();
        Task[] all =
        [
            Store.UpdateAsync<string>("n", old => old + "b"),
            Store.UpdateAsync<string>("n", old => deletes ? null : old),
            Store.UpdateAsync<string>("n", old => old + "c"),
        ];
        Held.SetResult();

        await Task.WhenAll(all);
        Assert.That(
            (Store.Get<string>("n"), Store.Get("n")!.Lease == LeaseId.None),
            Is.EqualTo((deletes ? "c" : "abc", deletes))
        );
    }

    [Test]
    public async Task Updates_of_a_record_keep_its_indexes_and_a_taken_value_fails_only_its_caller()
    {
        People people = await People.FillAsync(Store);
        long before = Hold();
        Task<User?> Older() => people.Map.UpdateAsync(10, user => user! with { Age = user.Age + 1 });
        Task[] early = [.. Enumerable.Range(0, 100).Select(_ => Older())];
        Task taken = people.Map.UpdateAsync(10, user => user! with { Email = "u20" });
        Task[] late = [people.Map.UpdateAsync(10, user => user! with { Email = "new" }), Older()];
        Held.SetResult();

        await Task.WhenAll([.. early, .. late]);
        Assert.That(async () => await taken, Refused(LoomErrorCode.UniqueViolation));
        Assert.That(people.Map.Get(10), Is.EqualTo(new User("new", 102)));
        Assert.That(await people.WithAge(102).KeysByIndexAsync("age"), Is.EqualTo([10]));
        Assert.That(Store.Entries("people"), Has.Length.EqualTo(10));
        Assert.That(
            Node.Proposals - before,
            Is.AtMost(8),
            "the taken value ends its group, is refused as the first of the next one, and once more alone"
        );
    }

    [Test]
    public async Task An_update_under_a_lost_fence_does_not_ride_with_those_of_the_store()
    {
        await Store.PutAsync("claim", 1);
        FencedStore fenced = new(
            Store,
            new FencingToken(Store.Status.Epoch, Store.Get("claim")!.CreateRevision, "claim"u8.ToArray())
        );
        await fenced.PutAsync("n", 0);
        await Store.DeleteAsync("claim");
        Hold();
        Task first = Increment(),
            second = Increment(),
            lost = fenced.UpdateAsync<int>("n", old => old + 10),
            lostSum = fenced.IncrementAsync("n", 100);
        Held.SetResult();

        await Task.WhenAll(first, second);
        Assert.That(async () => await lost, Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await lostSum, Throws.TypeOf<FenceLostException>());
        Assert.That(Store.Get<int>("n"), Is.EqualTo(2));
    }

    [Test]
    public async Task Additions_go_side_by_side_never_conflict_and_keep_the_time_to_live([Values] bool deduplicates)
    {
        await Store.PutAsync("n", " 40\n", TimeSpan.FromHours(1));
        Node.Deduplicates = deduplicates;
        int sent = 0;
        long before = Hold(() => sent++);
        Task<long>[] sums = [.. Enumerable.Range(0, 100).Select(_ => Store.IncrementAsync("n", 1))];
        Assert.That(sent, Is.EqualTo(100));
        Held.SetResult();

        Assert.That(await Task.WhenAll(sums), Is.EquivalentTo(Enumerable.Range(41, 100)));
        Assert.That(Node.Proposals - before, Is.EqualTo(100));
        Assert.That(Store.Get("n")!.Lease, Is.Not.EqualTo(LeaseId.None));
    }

    [Test]
    public async Task An_addition_to_text_or_beyond_a_long_changes_nothing()
    {
        await Store.PutAsync("text", "12 apples");
        Assert.That(await Store.IncrementAsync("n", long.MinValue), Is.EqualTo(long.MinValue));
        long revision = Store.Status.Revision.Number;

        Assert.That(async () => await Store.IncrementAsync("n", -1), Throws.TypeOf<OverflowException>());
        Assert.That(
            async () => await Store.IncrementAsync("text", 1),
            Refused(LoomErrorCode.UnreadableRecord).And.Message.Contains("text")
        );
        Assert.That(Store.Status.Revision.Number, Is.EqualTo(revision));
        Assert.That(await Store.IncrementAsync("n", long.MaxValue), Is.EqualTo(-1), "the advice: add less");
    }

    // Without the yield, a put would land between each read of the update and its commit.
    [Test]
    public async Task Puts_of_the_same_process_do_not_starve_an_update([Values] bool isMap)
    {
        LoomMap<string, int> map = new(Store, "m");
        List<Task> puts = [];
        int Change(int old)
        {
            using (ExecutionContext.SuppressFlow())
            {
                // The outer task ends when the put was applied, or has begun to wait.
                Task<Task> started = Task.Factory.StartNew<Task>(
                    () => isMap ? map.PutAsync("n", 7) : Store.PutAsync("n", 7),
                    default,
                    TaskCreationOptions.LongRunning,
                    TaskScheduler.Default
                );
                puts.Add(started.GetAwaiter().GetResult());
            }

            return old + 1;
        }

        int updated = await (isMap ? map.UpdateAsync("n", Change) : Store.UpdateAsync<int>("n", Change));
        await Task.WhenAll(puts);

        Assert.That(updated, Is.EqualTo(8));
        Assert.That(puts, Has.Count.GreaterThan(1), "it has lost at first");
    }
}
