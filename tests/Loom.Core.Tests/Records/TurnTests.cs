using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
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
        Note(queue, Request(1, TurnStep.Use), hasSucceeded: false);
        Assert.That(IsFirst(queue, 2), Is.False, "a turn outlasts a loss");
        queue.Stage(Request(1, TurnStep.Use), hasSucceeded: true, _ => true);
        Assert.That(IsFirst(queue, 2), Is.False, "the writes of the first turn cannot be read yet");
        queue.Publish();
        Assert.That(await queue.AwaitTurnAsync(2, default));
    }

    [Test]
    public void A_renewal_that_comes_after_the_turn_takes_no_place_and_nor_does_a_caller_that_may_not_write()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        Note(queue, Request(1, TurnStep.Join, "a"));
        Note(queue, Request(1, TurnStep.Leave));
        Note(queue, Request(1, TurnStep.Join, "a"));
        queue.Stage(Request(2, TurnStep.Join, "a"), hasSucceeded: true, mayWrite: _ => false);
        queue.Publish();

        Assert.That(queue.IsContended([KeyRange.Single("a")]), Is.False);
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
    public void The_queue_has_a_bound()
    {
        TurnQueue queue = new() { Clock = () => 0 };
        for (int ticket = 0; ticket <= TurnQueue.MaxPlaces; ticket++)
        {
            queue.Stage(Request(ticket, TurnStep.Join, "a"), hasSucceeded: true, _ => true);
        }

        queue.Publish();
        Assert.That(
            (IsFirst(queue, TurnQueue.MaxPlaces - 1), IsFirst(queue, TurnQueue.MaxPlaces)),
            Is.EqualTo((false, true))
        );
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
        Assert.That(Turns.IsContended([KeyRange.Single("n")]), Is.False);
    }

    private static TurnRequest Request(long ticket, TurnStep step, params string[] keys) =>
        new(ticket, step, [.. keys.Select(key => KeyRange.Single(key))]);

    private static void Note(TurnQueue queue, TurnRequest request, bool hasSucceeded = true)
    {
        queue.Stage(request, hasSucceeded, _ => true);
        queue.Publish();
    }

    private static bool IsFirst(TurnQueue queue, long ticket) =>
        queue.AwaitTurnAsync(ticket, default).AsTask().IsCompleted;
}
