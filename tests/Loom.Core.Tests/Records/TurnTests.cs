using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Transactions;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Records;

/// <summary>Goal: processes that change the same keys take turns in the order of the log, and a dead one stops none for long (X5).</summary>
internal sealed class TurnTests : HotKeyFixture
{
    private TurnQueue Turns => Store.Replica.Machine.Turns;

    [Test]
    public async Task A_place_waits_for_the_earlier_places_of_its_keys_and_for_no_other()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, Request(1, TurnStep.Join, "a", "b"));
        Note(queue, Request(2, TurnStep.Join, "b", "c"));
        Note(queue, Request(3, TurnStep.Join, "d"));

        Assert.That(Enumerable.Range(1, 3).Select(ticket => IsFirst(queue, ticket)), Is.EqualTo([true, false, true]));
        queue.Stage(Request(1, TurnStep.Use), clusterTime: 0, _ => true);
        Assert.That(IsFirst(queue, 2), Is.False, "the writes of the first turn cannot be read yet");
        queue.Publish(0);
        Assert.That(await queue.AwaitTurnAsync(2, default), Is.Zero);
    }

    [Test]
    public void A_renewal_that_comes_after_the_turn_takes_no_place_and_nor_does_a_caller_that_may_not_write()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, Request(1, TurnStep.Join, "a"));
        Note(queue, Request(1, TurnStep.Leave));
        Note(queue, Request(1, TurnStep.Renew, "a"));
        queue.Stage(Request(2, TurnStep.Join, "a"), clusterTime: 0, mayWrite: _ => false);
        queue.Publish(0);

        Assert.That(queue.HasRivals(Request(0, TurnStep.Join, "a")), Is.False);
    }

    [Test]
    public async Task A_write_is_held_back_for_a_turn_that_it_would_disturb()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, new TurnRequest(1, TurnStep.Join, [KeyRange.Single("a"), KeyRange.Prefix("m/i/")]));
        Note(queue, Request(2, TurnStep.Join, "a"));
        Task? HoldBack(string key) => queue.HoldBack(new PutCommand(new(KeyRange.Single(key).Start, default)), default);

        Task held = HoldBack("a")!;
        Assert.That(HoldBack("b"), Is.Null);
        Assert.That(HoldBack("m/r/1"), Is.Not.Null, "a record changes the index that the turn reads");
        Assert.That(queue.HoldBack(new DeleteCommand(new(KeyRange.All)), default), Is.Not.Null);
        Note(queue, Request(1, TurnStep.Use));
        await held;
    }

    [Test]
    public void A_commit_that_joins_again_goes_behind_the_others()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, Request(1, TurnStep.Join, "a"));
        Note(queue, Request(2, TurnStep.Join, "a"));
        Note(queue, Request(1, TurnStep.UseAndRejoin, "a"));

        Assert.That(queue.PlacesAhead(2), Is.Zero);
        Assert.That(queue.PlacesAhead(1), Is.EqualTo(1));
    }

    [Test]
    public void A_place_with_very_long_ranges_costs_another_caller_little_and_holds_nothing_back()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, new TurnRequest(1, TurnStep.Join, [KeyRange.Prefix("a" + new string('/', 10_000))]));
        KeyRange other = KeyRange.Prefix("b/");
        long before = GC.GetAllocatedBytesForCurrentThread();

        Task? held = queue.HoldBack(new DeleteCommand(new(other)), default);
        bool hasRivals = queue.HasRivals(new TurnRequest(2, TurnStep.Join, [other]));

        Assert.That(GC.GetAllocatedBytesForCurrentThread() - before, Is.LessThan(1 << 20));
        Assert.That(held, Is.Null);
        Assert.That(hasRivals, Is.False);
    }

    [Test]
    public void The_queue_has_a_bound()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        for (int ticket = 0; ticket <= TurnQueue.MaxPlaces; ticket++)
        {
            queue.Stage(Request(ticket, TurnStep.Join, "a"), clusterTime: 0, _ => true);
        }

        queue.Publish(0);
        Assert.That(queue.PlacesAhead(TurnQueue.MaxPlaces - 1), Is.EqualTo(TurnQueue.MaxPlaces - 1));
        Assert.That(queue.PlacesAhead(TurnQueue.MaxPlaces), Is.Null);
    }

    [Test]
    public void A_replica_that_applies_a_renewal_late_keeps_the_order([Values(900, 1100)] long appliedAt)
    {
        long now = 0;
        TurnQueue queue = new() { Clock = () => now };
        Note(queue, Request(1, TurnStep.Join, "a"));
        now = 500;
        Note(queue, Request(2, TurnStep.Join, "a"), milliseconds: 500);
        now = appliedAt;
        Note(queue, Request(1, TurnStep.Renew, "a"), milliseconds: 900);

        Assert.That((IsFirst(queue, 1), IsFirst(queue, 2)), Is.EqualTo((true, false)));
    }

    [Test]
    public void A_replica_that_has_missed_the_joins_comes_to_the_same_order([Values] bool hasMissedThem)
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, Request(1, TurnStep.Join, "a"));
        Note(queue, Request(2, TurnStep.Join, "a"));
        if (hasMissedThem)
        {
            queue.Clear();
        }

        Note(queue, Request(2, TurnStep.Renew, "a"));
        Note(queue, Request(1, TurnStep.Renew, "a"));
        Assert.That(queue.PlacesAhead(1), hasMissedThem ? Is.Null : Is.Zero);

        Note(queue, Request(2, TurnStep.Join, "a"));
        Note(queue, Request(1, TurnStep.Join, "a"));
        Assert.That((IsFirst(queue, 1), IsFirst(queue, 2)), Is.EqualTo((false, true)));
    }

    [Test]
    public void A_place_expires_by_the_time_in_the_log_and_its_process_joins_again()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, Request(1, TurnStep.Join, "a"));
        Note(queue, Request(1, TurnStep.Renew, "a"), TurnRequest.LifetimeMilliseconds);
        TurnWait wait = new(TurnStep.Renew, began: 0);

        Assert.That(wait.Continues(queue.PlacesAhead(1), now: 0));
        Assert.That(wait.Step, Is.EqualTo(TurnStep.Join));
    }

    [Test]
    public void A_process_waits_only_while_it_gets_closer_to_its_turn()
    {
        const int Limit = TurnWait.MaxStandstillMilliseconds;
        TurnWait wait = new(TurnStep.Join, began: 0);

        Assert.That(wait.Continues(placesAhead: 2, now: 0));
        Assert.That(wait.Continues(placesAhead: 1, now: Limit));
        Assert.That(wait.Continues(placesAhead: 1, now: (2 * Limit) - 1));
        Assert.That(wait.Continues(placesAhead: 1, now: 2 * Limit), Is.False);
    }

    [Test]
    public async Task A_process_that_has_met_a_rival_keeps_taking_turns_until_it_is_alone()
    {
        Turns.Clock = () => 0;
        int losses = 0;
        await CompeteAsync(() => Store.PutAsync("n", 0), () => losses++ < QueuedCall.FreeLosses);
        await Increment();
        int turns = 0;
        Node.Applied = payload => turns += StepOf(payload.ToArray()) is TurnStep.Use or TurnStep.UseAndRejoin ? 1 : 0;

        for (int call = 0; call < 20; call++)
        {
            await Increment();
        }

        Assert.That(turns, Is.InRange(1, LastTurn.MaxQuietTurns));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_place_for_a_call_that_does_not_come_is_given_up()
    {
        Turns.Clock = () => 0;
        await Store.TransactAsync(new Transaction([], [], []) { Turn = Request(7, TurnStep.Join, "n") });
        List<TurnStep?> steps = [];
        Node.Applied = payload => steps.Add(StepOf(payload.ToArray()));
        CommitQueue queue = CommitQueue.Of(Store);
        LastTurn last = new(Store, [KeyRange.Single("n")], TimeSpan.FromMilliseconds(1))
        {
            QuietTurns = 0,
            NextTicket = 7,
        };

        queue.Release(queue.TryHold(last.Keys)!, last);

        await Wait.UntilAsync(() => steps.Count == 2 && queue.KeyCount == 0);
        Assert.That(steps, Is.EqualTo(new TurnStep?[] { TurnStep.Renew, TurnStep.Leave }));
        Assert.That(Turns.PlacesAhead(7), Is.Null);
    }

    [Test]
    public async Task A_turn_outlasts_a_loss()
    {
        Turns.Clock = () => 0;
        await Store.TransactAsync(new Transaction([], [], []) { Turn = Request(1, TurnStep.Join, "n") });
        await Store.TransactAsync(
            new Transaction([Conditions.Exists("n")], [], []) { Turn = Request(1, TurnStep.Use) }
        );

        Assert.That(IsFirst(Turns, 1));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task A_process_that_renews_its_place_for_ever_fails_no_other_call()
    {
        await Store.TransactAsync(new Transaction([], [], []) { Turn = Request(1, TurnStep.Join, "n") });
        Task<int[]> both = Task.WhenAll(Increment(), Increment());
        while (!both.IsCompleted)
        {
            await Store.TransactAsync(new Transaction([], [], []) { Turn = Request(1, TurnStep.Renew, "n") });
            await Task.Delay(TurnRequest.RenewalMilliseconds);
        }

        Assert.That(await both, Is.EqualTo([1, 2]));
    }

    // One second for each of them would be more than the call's timeout.
    [Test]
    public async Task Processes_that_have_died_in_the_queue_all_end_together()
    {
        for (int ticket = 1; ticket <= 100; ticket++)
        {
            Transaction join = new([], [], []) { Turn = Request(ticket, TurnStep.Join, "n") };
            await Node.ProposeAsync(CommandWriter.Encode(new TransactionCommand(join)));
        }

        int[] all = await Task.WhenAll(Increment(), Increment());

        Assert.That(all, Is.EqualTo([1, 2]));
    }

    [Test]
    public async Task A_waiting_group_builds_its_transactions_only_in_its_turn()
    {
        Turns.Clock = () => 0;
        Hold();
        Task first = Increment();
        int runs = 0;
        Task<int> second = Store.UpdateAsync<int>("n", n => n + ++runs);
        Node.Delay = null;
        Transaction join = new([], [], []) { Turn = Request(7, TurnStep.Join, "n") };
        await Store.TransactAsync(join);
        long joined = Node.Proposals;
        Held.SetResult();
        await first;

        // The group's own join is the entry behind the first call's.
        await Wait.UntilAsync(() => Node.Proposals >= joined + 2);
        await Store.TransactAsync(
            new Transaction([], [new PutOperation("n"u8.ToArray(), "10"u8.ToArray())], [])
            {
                Turn = Request(7, TurnStep.Use),
            }
        );

        Assert.That((await second, runs), Is.EqualTo((11, 1)));
        Assert.That(Turns.HasRivals(Request(0, TurnStep.Join, "n")), Is.False);
    }

    private static TurnRequest Request(long ticket, TurnStep step, params string[] keys) =>
        new(ticket, step, [.. keys.Select(key => KeyRange.Single(key))]);

    private static TurnStep? StepOf(byte[] payload) =>
        (CommandReader.Decode(payload) as TransactionCommand)?.Transaction.Turn?.Step;

    private static void Note(TurnQueue queue, TurnRequest request, long milliseconds = 0)
    {
        queue.Stage(request, milliseconds * 1_000_000, _ => true);
        queue.Publish(milliseconds * 1_000_000);
    }

    private static bool IsFirst(TurnQueue queue, long ticket) => queue.PlacesAhead(ticket) == 0;
}
