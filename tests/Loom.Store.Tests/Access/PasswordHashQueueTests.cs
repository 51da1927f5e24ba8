using Loom.Store.Access;
using NUnit.Framework;

namespace Loom.Store.Tests.Access;

/// <summary>
/// Who waits for whom when many passwords are to be hashed. Method: one place, which the test takes and gives back.
/// </summary>
internal sealed class PasswordHashQueueTests
{
    private readonly List<string> served = [];

    [SetUp]
    public void Clear() => served.Clear();

    [Test]
    public async Task A_flood_from_one_address_delays_no_other()
    {
        PasswordHashQueue turns = new(places: 1, mostWaiting: 100);
        await turns.EnterAsync("flood", default);
        Task[] flood = [.. Enumerable.Range(0, 50).Select(_ => EnterAsync(turns, "flood", default))];
        Task honest = EnterAsync(turns, "honest", default),
            other = EnterAsync(turns, "other", default);
        for (int i = 0; i < 53; i++)
        {
            int before = served.Count;
            turns.Leave();
            await UntilServedAsync(before + (i < 52 ? 1 : 0));
        }

        await Task.WhenAll([.. flood, honest, other]);
        Assert.That(served[..4], Is.EqualTo(new[] { "flood", "honest", "other", "flood" }));
        Assert.That(turns.Waiting, Is.Zero);
    }

    [Test]
    public async Task Who_gives_up_costs_no_turn()
    {
        PasswordHashQueue turns = new(places: 1, mostWaiting: 100);
        await turns.EnterAsync("a", default);
        using CancellationTokenSource stop = new();
        Task[] left = [.. Enumerable.Range(0, 100).Select(_ => EnterAsync(turns, "a", stop.Token))];
        await stop.CancelAsync();
        Assert.That(turns.Waiting, Is.Zero);
        Task stays = EnterAsync(turns, "a", default);
        turns.Leave();
        await stays.WaitAsync(TimeSpan.FromSeconds(60));
        await Task.WhenAll(left).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Assert.That(left.Select(one => one.IsCanceled), Has.All.True);
        turns.Leave();
        await turns.EnterAsync("b", default).AsTask().WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Test]
    public async Task A_full_queue_refuses_those_who_filled_it()
    {
        PasswordHashQueue turns = new(places: 1, mostWaiting: 4);
        await turns.EnterAsync("flood", default);
        Task[] flood = [.. Enumerable.Range(0, 4).Select(_ => EnterAsync(turns, "flood", default))];
        Assert.That(async () => await turns.EnterAsync("flood", default), Refused);
        Task honest = EnterAsync(turns, "honest", default);
        Assert.That(async () => await flood[3], Refused);
        Assert.That((turns.Waiting, honest.IsCompleted, flood[2].IsCompleted), Is.EqualTo((4, false, false)));
        for (int i = 0; i < 4; i++)
        {
            turns.Leave();
            await UntilServedAsync(i + 1);
        }

        await honest;
    }

    private static NUnit.Framework.Constraints.IResolveConstraint Refused =>
        Throws.TypeOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.Overloaded);

    private async Task EnterAsync(PasswordHashQueue turns, string origin, CancellationToken cancellationToken)
    {
        await turns.EnterAsync(origin, cancellationToken);
        lock (served)
        {
            served.Add(origin);
        }
    }

    private async Task UntilServedAsync(int count)
    {
        for (int i = 0; i < 2000; i++)
        {
            lock (served)
            {
                if (served.Count >= count)
                {
                    return;
                }
            }

            await Task.Delay(5);
        }

        Assert.Fail($"{served.Count} were served, and {count} should have been");
    }
}
