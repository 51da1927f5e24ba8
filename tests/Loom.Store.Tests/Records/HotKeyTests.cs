using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Model;
using Loom.Store.Records;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Conditions;
using static Loom.Store.Tests.Records.Shop;

namespace Loom.Store.Tests.Records;

/// <summary>
/// Goal: many callers of one key take few entries, and each still has its own result (X4, X5). Method: the first write is
/// held up, so that all later callers wait together.
/// </summary>
internal sealed class HotKeyTests
{
    private LoomStore store;
    private ImmediateNode node = null!;
    private TaskCompletionSource held = new();

    [SetUp]
    public void Open() => store = ImmediateNode.OpenStore(out node);

    [TearDown]
    public async Task CloseAsync() => await store.DisposeAsync();

    [Test]
    public async Task Updates_that_wait_share_one_entry_and_each_gets_its_own_value([Values] bool deduplicates)
    {
        node.Deduplicates = deduplicates;
        long before = Hold();
        Task<int>[] updates = [.. Enumerable.Range(0, 100).Select(_ => Increment())];
        held.SetResult();

        Assert.That(await Task.WhenAll(updates), Is.EqualTo(Enumerable.Range(1, 100)));
        Assert.That((store.Get<int>("n"), node.Proposals - before), Is.EqualTo((100, 2L)));
    }

    [Test]
    public async Task An_error_of_one_function_fails_only_its_caller_and_leaves_no_trace()
    {
        Hold();
        Task first = store.UpdateAsync<List<int>>("l", _ => [1]).AsTask();
        Task<List<int>?> Append(int number, Action? then = null) =>
            store
                .UpdateAsync<List<int>>("l", list =>
                {
                    list!.Add(number);
                    then?.Invoke();
                    return list;
                })
                .AsTask();
        Task second = Append(2),
            thrower = Append(3, () => throw new FormatException()),
            writer = Append(4, () => _ = store.PutAsync("other"u8.ToArray(), default).AsTask());
        Task<List<int>?> last = Append(5);
        held.SetResult();

        await Task.WhenAll(first, second);
        Assert.That(async () => await thrower, Throws.TypeOf<FormatException>());
        Assert.That(async () => await writer, Throws.InvalidOperationException);
        Assert.That(await last, Is.EqualTo([1, 2, 5]));
        Assert.That(store.RawKeys(), Is.EqualTo(["l"]));
    }

    [Test]
    public async Task A_function_that_threw_on_a_value_that_was_never_written_runs_again()
    {
        Hold();
        Task first = Increment(),
            refused = Increment();
        Task<int> picky = store
            .UpdateAsync<int>("n", old => old == 2 ? throw new FormatException() : old + 10)
            .AsTask();
        int proposals = 0;
        node.Fault = isWrite =>
            isWrite && node.Proposals > 0 && ++proposals == 1 ? new(RaftErrorCode.NoQuorum, "no") : null;
        held.SetResult();

        await first;
        Assert.That(async () => await refused, Refused(LoomErrorCode.NoQuorum));
        Assert.That(await picky, Is.EqualTo(11));
    }

    [Test]
    public async Task Each_function_sees_the_ambient_values_of_its_own_caller()
    {
        AsyncLocal<string?> tenant = new();
        async Task<string?> NoteAsync(string? name)
        {
            tenant.Value = name;
            await Task.CompletedTask;
            return await store.UpdateAsync<string>("n", old => $"{old}{tenant.Value ?? "-"}");
        }

        Hold();
        Task[] all = [NoteAsync("a"), NoteAsync("b"), NoteAsync(null), NoteAsync("c")];
        held.SetResult();

        await Task.WhenAll(all);
        Assert.That(store.Get<string>("n"), Is.EqualTo("ab-c"));
    }

    [Test]
    public async Task A_caller_that_cancels_while_it_waits_is_left_out_and_stops_no_other()
    {
        using CancellationTokenSource early = new(),
            waiting = new();
        Hold();
        Task sent = Increment(early.Token),
            left = Increment(waiting.Token);
        Task<int> patient = Increment();
        await early.CancelAsync();
        await waiting.CancelAsync();

        Assert.That(async () => await sent, Throws.InstanceOf<OperationCanceledException>());
        Assert.That(async () => await left, Throws.InstanceOf<OperationCanceledException>());
        held.SetResult();
        Assert.That(await patient, Is.EqualTo(2));
    }

    [Test]
    public async Task A_caller_that_cancels_after_its_function_but_before_the_commit_is_left_out()
    {
        using CancellationTokenSource leaving = new();
        Hold();
        Task first = Increment(),
            left = store.UpdateAsync<int>("n", n => n + 1000, leaving.Token).AsTask();
        Task<int> last = store
            .UpdateAsync<int>("n", n =>
            {
                leaving.Cancel();
                return n + 1;
            })
            .AsTask();
        held.SetResult();

        await first;
        Assert.That(async () => await left, Throws.InstanceOf<OperationCanceledException>());
        Assert.That((await last, store.Get<int>("n")), Is.EqualTo((2, 2)));
    }

    // After a stall, the oldest caller is always about to time out. No run would ever be sent.
    [Test]
    public async Task Callers_that_leave_one_after_the_other_do_not_keep_the_rest_from_committing()
    {
        CancellationTokenSource[] leaving = [.. Enumerable.Range(0, 50).Select(_ => new CancellationTokenSource())];
        int runs = 0;
        Hold();
        Task[] others = [Increment(), .. leaving.Select(source => Increment(source.Token))];
        Task<int> patient = store
            .UpdateAsync<int>("n", n =>
            {
                leaving.ElementAtOrDefault(runs++)?.Cancel();
                return n + 1;
            })
            .AsTask();
        held.SetResult();

        Assert.That((await patient, runs), Is.EqualTo((51, 2)), "only the first one that left is left out");
        await Task.WhenAll(others).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    // A run that is given up forgets its losses. So they would never add up, and X5 would not help.
    [Test]
    public async Task Callers_that_leave_make_a_commit_that_loses_begin_again_only_once()
    {
        int runs = 0,
            losses = 0;
        await CompeteAsync(() => store.PutAsync("n", 0).AsTask(), () => losses++ < 5);
        CancellationTokenSource[] leaving = [.. Enumerable.Range(0, 50).Select(_ => new CancellationTokenSource())];
        Task[] others;
        Task patient;

        // All wait behind this turn, so they come into the first run.
        using (WriteOrder.Of(store).Join("n"))
        {
            others = [.. leaving.Select(source => Increment(source.Token))];
            patient = store
                .UpdateAsync<int>("n", n =>
                {
                    leaving[runs++].Cancel();
                    return n + 1;
                })
                .AsTask();
        }

        await patient;
        Assert.That(runs, Is.EqualTo(1 + 5 + 1));
        await Task.WhenAll(others).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [Test]
    public async Task A_blind_write_of_a_map_waits_for_earlier_ones_as_long_as_the_map_says()
    {
        LoomMap<string, int> map = new(store, "m", new LoomMapOptions { Timeout = TimeSpan.FromMilliseconds(1) });
        using KeyOrder.Turn earlier = WriteOrder.Of(store).Join("m/r/n");

        await Assert.ThatAsync(
            () => map.PutAsync("n", 1).AsTask().WaitAsync(Attempts.DefaultTimeout * 0.9),
            Refused(LoomErrorCode.Overloaded)
        );
    }

    [Test]
    public async Task A_caller_whose_function_throws_does_not_outwait_its_timeout_while_the_commits_of_others_fail()
    {
        LoomMap<string, int> hasty = new(store, "m", new LoomMapOptions { Timeout = TimeSpan.FromTicks(1) }),
            patient = new(store, "m");
        Hold();
        Task first = patient.UpdateAsync("n", n => n + 1).AsTask(),
            thrower = hasty.UpdateAsync("n", _ => throw new FormatException()).AsTask(),
            last = patient.UpdateAsync("n", n => n + 1).AsTask();
        node.Fault = isWrite => isWrite ? new RaftException(RaftErrorCode.NoQuorum, "", WriteOutcome.NotApplied) : null;
        held.SetResult();

        await Assert.ThatAsync(() => first, Refused(LoomErrorCode.NoQuorum));
        await Assert.ThatAsync(() => thrower, Refused(LoomErrorCode.Overloaded));
        await Assert.ThatAsync(() => last, Refused(LoomErrorCode.NoQuorum));
    }

    [Test]
    public async Task A_write_waits_for_the_earlier_ones_of_its_key_only_until_its_timeout()
    {
        WriteOrder order = new();
        Writer hasty = new(store, store) { Timeout = TimeSpan.FromMilliseconds(1) };
        Task first = order.AddAsync(hasty, "n", async () => await Never(), default).AsTask();
        Task put = order.SendAsync<int>(hasty, "n", () => throw new AssertionException("sent"), default).AsTask(),
            add = order.AddAsync<int>(hasty, "n", () => throw new AssertionException("sent"), default).AsTask(),
            commit = order.WaitAsync([KeyRange.Single("n")], hasty.Timeout, default).AsTask();

        foreach (Task late in (Task[])[put, add, commit])
        {
            await Assert.ThatAsync(() => late.WaitAsync(Wait.Timeout), Refused(LoomErrorCode.Overloaded));
        }

        Assert.That(first.IsCompleted, Is.False);

        static Task<int> Never() => new TaskCompletionSource<int>().Task;
    }

    [Test]
    public async Task An_exception_counts_only_after_a_barrier_that_began_after_its_call()
    {
        (int barriers, int seenByLate) = (0, 0);
        Task? late = null;
        int Late(int n)
        {
            seenByLate = barriers;
            throw new FormatException();
        }

        // The late caller comes while the first one's barrier is under way.
        node.Fault = isWrite =>
        {
            if (!isWrite && ++barriers == 1)
            {
                using (ExecutionContext.SuppressFlow())
                {
                    late = store.UpdateAsync<int>("n", Late).AsTask();
                }
            }

            return null;
        };

        Assert.That(
            async () => await store.UpdateAsync<int>("n", _ => throw new TimeoutException()),
            Throws.TypeOf<TimeoutException>()
        );
        await Assert.ThatAsync(() => late!, Throws.TypeOf<FormatException>());
        Assert.That(seenByLate, Is.EqualTo(2));
    }

    [Test]
    public async Task A_put_waits_for_the_end_of_an_earlier_addition()
    {
        int sent = 0;
        Hold(() => sent++);
        Task add = store.AddAsync("n", 1).AsTask(),
            put = store.PutAsync("n", 100).AsTask();
        Assert.That(sent, Is.EqualTo(1), "the addition may still have to read its key from the disk");
        held.SetResult();

        await Task.WhenAll(add, put);
        Assert.That(store.Get<int>("n"), Is.EqualTo(100));
    }

    [Test]
    public async Task A_put_between_two_updates_lands_between_them()
    {
        Hold();
        Task first = Increment(),
            second = Increment(),
            put = store.PutAsync("n", 100).AsTask();
        Task<int> third = Increment();
        held.SetResult();

        await Task.WhenAll(first, second, put);
        Assert.That((await third, store.Get<int>("n")), Is.EqualTo((101, 101)));
    }

    [Test]
    public async Task A_function_that_reads_too_many_keys_and_throws_fails_only_its_caller()
    {
        Hold();
        Task first = Increment();
        Task<int> plain = Increment();
        Task greedy = store
            .UpdateAsync<int>("n", _ =>
            {
                for (int i = 0; i <= 10_000; i++)
                {
                    store.Get($"k{i}");
                }

                throw new FormatException();
            })
            .AsTask();
        held.SetResult();

        await first;
        Assert.That(await plain, Is.EqualTo(2));
        Assert.That(async () => await greedy, Throws.Exception);
    }

    [Test]
    public async Task A_value_that_is_too_large_fails_only_its_caller()
    {
        Hold();
        Task first = store.UpdateAsync<string>("n", _ => "a").AsTask(),
            small = store.UpdateAsync<string>("n", old => old + "b").AsTask(),
            large = store.UpdateAsync<string>("n", old => old + new string('x', 2 << 20)).AsTask();
        Task<string?> last = store.UpdateAsync<string>("n", old => old + "c").AsTask();
        held.SetResult();

        await Task.WhenAll(first, small);
        Assert.That(async () => await large, Refused(LoomErrorCode.RequestTooLarge));
        Assert.That(await last, Is.EqualTo("abc"));
    }

    [Test]
    public async Task A_delete_among_them_ends_the_time_to_live_and_else_it_is_kept([Values] bool deletes)
    {
        await store.PutAsync("n", "a", TimeSpan.FromHours(1));
        Hold();
        Task[] all =
        [
            store.UpdateAsync<string>("n", old => old + "b").AsTask(),
            store.UpdateAsync<string>("n", old => deletes ? null : old).AsTask(),
            store.UpdateAsync<string>("n", old => old + "c").AsTask(),
        ];
        held.SetResult();

        await Task.WhenAll(all);
        Assert.That((store.Get<string>("n"), store.Get("n")!.Lease == 0), Is.EqualTo((deletes ? "c" : "abc", deletes)));
    }

    [Test]
    public async Task Updates_of_a_record_keep_its_indexes_and_a_taken_value_fails_only_its_caller()
    {
        People people = await People.FillAsync(store);
        long before = Hold();
        Task<User?> Older() => people.Map.UpdateAsync(10, user => user! with { Age = user.Age + 1 }).AsTask();
        Task[] early = [.. Enumerable.Range(0, 100).Select(_ => Older())];
        Task taken = people.Map.UpdateAsync(10, user => user! with { Email = "u20" }).AsTask();
        Task[] late = [people.Map.UpdateAsync(10, user => user! with { Email = "new" }).AsTask(), Older()];
        held.SetResult();

        await Task.WhenAll([.. early, .. late]);
        Assert.That(async () => await taken, Refused(LoomErrorCode.UniqueViolation));
        Assert.That(people.Map.Get(10), Is.EqualTo(new User("new", 102)));
        Assert.That(await people.ByAge.EqualTo(102).KeysAsync(), Is.EqualTo([10]));
        Assert.That(store.RawKeys("people/i/"), Has.Length.EqualTo(10));
        Assert.That(node.Proposals - before, Is.AtMost(5));
    }

    [Test]
    public async Task The_timeout_of_one_caller_does_not_fail_a_caller_that_has_time_left()
    {
        LoomMap<string, int> hasty = new(store, "m", new LoomMapOptions { Timeout = TimeSpan.FromMilliseconds(200) }),
            patient = new(store, "m");
        Task? first = null;
        await CompeteAsync(() => patient.PutAsync("n", 0).AsTask(), () => first is not { IsCompleted: true });
        first = hasty.UpdateAsync("n", n => n + 1000).AsTask();
        Task<int> second = patient.UpdateAsync("n", n => n + 1).AsTask();

        Assert.That(async () => await first, Refused(LoomErrorCode.Conflict));
        Assert.That(await second, Is.EqualTo(1));
    }

    [Test]
    public async Task An_update_under_a_lost_fence_does_not_ride_with_those_of_the_store()
    {
        await store.PutAsync("claim", 1);
        FencedStore fenced = new(
            store,
            new FencingToken(store.Status.Epoch, store.Get("claim")!.CreateRevision, "claim"u8.ToArray())
        );
        await fenced.PutAsync("n", 0);
        await store.DeleteAsync("claim");
        Hold();
        Task first = Increment(),
            second = Increment(),
            lost = fenced.UpdateAsync<int>("n", old => old + 10).AsTask(),
            lostSum = fenced.AddAsync("n", 100).AsTask();
        held.SetResult();

        await Task.WhenAll(first, second);
        Assert.That(async () => await lost, Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await lostSum, Throws.TypeOf<FenceLostException>());
        Assert.That(store.Get<int>("n"), Is.EqualTo(2));
    }

    [Test]
    public async Task Additions_go_side_by_side_never_conflict_and_keep_the_time_to_live([Values] bool deduplicates)
    {
        await store.PutAsync("n", " 40\n", TimeSpan.FromHours(1));
        node.Deduplicates = deduplicates;
        int sent = 0;
        long before = Hold(() => sent++);
        Task<long>[] sums = [.. Enumerable.Range(0, 100).Select(_ => store.AddAsync("n", 1).AsTask())];
        Assert.That(sent, Is.EqualTo(100));
        held.SetResult();

        Assert.That(await Task.WhenAll(sums), Is.EquivalentTo(Enumerable.Range(41, 100)));
        Assert.That(node.Proposals - before, Is.EqualTo(100));
        Assert.That(store.Get("n")!.Lease, Is.Not.Zero);
    }

    [Test]
    public async Task An_addition_to_text_or_beyond_a_long_changes_nothing()
    {
        await store.PutAsync("text", "12 apples");
        Assert.That(await store.AddAsync("n", long.MinValue), Is.EqualTo(long.MinValue));
        long revision = store.Status.Revision.Number;

        Assert.That(async () => await store.AddAsync("n", -1), Throws.TypeOf<OverflowException>());
        Assert.That(
            async () => await store.AddAsync("text", 1),
            Refused(LoomErrorCode.UnreadableRecord).And.Message.Contains("text")
        );
        Assert.That(store.Status.Revision.Number, Is.EqualTo(revision));
        Assert.That(await store.AddAsync("n", long.MaxValue), Is.EqualTo(-1), "the advice: add less");
    }

    [Test]
    public async Task A_caller_that_has_lost_often_goes_before_the_others_of_its_key()
    {
        Revision at = await store.PutAsync("n", 0);
        ContendedKeys keys = new();
        Transaction Change(string key, int losses) =>
            new([ModRevision(key) == at], [new PutOperation(System.Text.Encoding.UTF8.GetBytes(key), default)], [])
            {
                Losses = losses,
            };

        keys.Note(Change("n", 3), new Outcome((int)LoomErrorCode.PermissionDenied, 0, 0, 0));
        Assert.That(keys.Yield(Change("n", 0), default), Is.Null, "a caller without the right reserves nothing");

        keys.Note(Change("n", 3), default);
        Task near = keys.Yield(Change("n", 2), default)!;
        Assert.That(near.IsCompleted, Is.False);
        Assert.That(keys.Yield(Change("n", 4), default), Is.Null);
        Assert.That(keys.Yield(Change("other", 0), default), Is.Null);
        Assert.That(keys.Yield(new([], Change("n", 0).Success, []), default), Is.Null, "a blind put");
        PutOperation add = new("n"u8.ToArray(), "1"u8.ToArray()) { Adds = true };
        Assert.That(keys.Yield(new([], [add], []), default), Is.Not.Null, "additions would starve the loser");

        keys.Note(Change("n", 4), new Outcome(0, 1, 0, 0));
        await near;
        Assert.That(keys.Yield(Change("n", 0), default), Is.Null);
    }

    [Test]
    public async Task A_loser_that_leaves_holds_the_key_up_only_for_a_moment()
    {
        await store.PutAsync("n", 0);
        Transaction stale = new([ModRevision("n") == 0], [new PutOperation("n"u8.ToArray(), default)], [])
        {
            Losses = 9,
        };
        Assert.That((await store.TransactAsync(stale)).Succeeded, Is.False);

        Assert.That(await Increment(), Is.EqualTo(1));
    }

    private Task<int> Increment(CancellationToken token = default) =>
        store.UpdateAsync<int>("n", old => old + 1, token).AsTask();

    /// <summary>Another process makes this write again before each commit, as long as it wants to.</summary>
    private async Task CompeteAsync(Func<Task> write, Func<bool> wants)
    {
        byte[] rival = [];
        node.Applied = payload => rival = payload.ToArray();
        await write();
        node.Applied = null;
        node.Delay = BeforeAsync;

        async Task BeforeAsync()
        {
            node.Delay = null;
            await (wants() ? node.ProposeAsync(rival).AsTask() : Task.CompletedTask);
            node.Delay = BeforeAsync;
        }
    }

    /// <summary>Writes are applied when the test says so. Returns the entries so far.</summary>
    private long Hold(Action? sent = null)
    {
        held = new(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Delay = () =>
        {
            sent?.Invoke();
            return held.Task;
        };
        return node.Proposals;
    }
}
