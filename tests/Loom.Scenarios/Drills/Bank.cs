using System.Collections.Concurrent;
using Loom.Jobs;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Drills;

/// <summary>
/// An application under load. Each transfer is one transaction: it changes two accounts, inserts a receipt under a new id
/// with a unique index, and enqueues a job. So an audit sees any transaction that a restore or a revert has torn apart.
/// </summary>
internal sealed class Bank : IAsyncDisposable
{
    public const int Accounts = 40;
    private const int Opening = 100;

    private readonly SupervisedClient[] clients;
    private readonly CancellationTokenSource stop = new();
    private Task running = Task.CompletedTask;

    public Bank(params Func<LoomClient>[] connect) => clients = [.. connect.Select(one => new SupervisedClient(one))];

    /// <summary>When each receipt was acknowledged, by its number, and through which client.</summary>
    public ConcurrentDictionary<string, (DateTimeOffset Time, object Client)> Acknowledged { get; } = [];

    public IReadOnlyList<SupervisedClient> Clients => clients;

    public ConcurrentQueue<string> Failures { get; } = [];

    public static LoomMap<int, int> BalancesOf(ILoomStore store) => new(store, "accounts");

    public async Task StartAsync()
    {
        await Task.WhenAll(
            Enumerable.Range(0, Accounts).Select(account => BalancesOf(clients[0].Current).PutAsync(account, Opening))
        );
        running = Task.WhenAll(clients.Select(client => Task.Run(() => RunAsync(client))));
    }

    /// <summary>Waits until each client has made so many more transfers.</summary>
    public Task UntilTransfersAsync(int more)
    {
        DateTimeOffset now = DateTimeOffset.UtcNow;
        return Wait.UntilAsync(
            () =>
                clients.All(client => Acknowledged.Values.Count(one => one.Client == client && one.Time > now) >= more),
            () => $"{running.Exception} {Failures.LastOrDefault()}"
        );
    }

    public async Task StopAsync()
    {
        await stop.CancelAsync();
        await running;
    }

    /// <summary>Moves money, and returns the number of the receipt.</summary>
    public static async Task<string> TransferAsync(ILoomStore store, int from, int to)
    {
        LoomMap<int, int> balances = BalancesOf(store);
        Receipts receipts = new(store);
        Receipt receipt = new(Guid.NewGuid().ToString("N"));
        long id = await store.NextIdAsync("receipts");
        await store.CommitAsync(async t =>
        {
            await t.UpdateAsync(balances, from, old => old - 7);
            await t.UpdateAsync(balances, to, old => old + 7);
            t.Insert(receipts, id, receipt);
            t.Enqueue(store.Jobs("mail"), receipt, new JobOptions { Id = receipt.Number });
        });
        return receipt.Number;
    }

    /// <summary>Writes to a quiet store, checks its sum, ids, index and jobs, and returns the numbers of its receipts.</summary>
    public static async Task<HashSet<string>> AuditAsync(ILoomStore store)
    {
        Receipts receipts = new(store);
        long highest = await receipts.Select((key, _) => key).LastAsync();
        Assert.That(await store.NextIdAsync("receipts"), Is.GreaterThan(highest));
        string number = await TransferAsync(store, 0, 1);
        await Assert.ThrowsAsync<UniqueViolationException>(() => receipts.InsertAsync(-1, new Receipt(number)));

        HashSet<string> numbers = [];
        await foreach (LoomRecord<long, Receipt> receipt in receipts.WithKeys())
        {
            numbers.Add(receipt.Value.Number);
            Assert.That(
                await receipts.Where(one => one.Number == receipt.Value.Number).KeysThroughAsync("number"),
                Is.EqualTo([receipt.Key])
            );
        }

        Assert.That(await SumAsync(store), Is.EqualTo(Accounts * Opening));
        Assert.That((await store.Jobs("mail").GetStatusAsync()).Waiting, Is.EqualTo(numbers.Count));
        return numbers;
    }

    public static async Task<int> SumAsync(ILoomStore store) => (await BalancesOf(store).ToListAsync()).Sum();

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        await Task.WhenAll(clients.Select(client => client.DisposeAsync().AsTask()));
        stop.Dispose();
    }

    /// <summary>Transfers among the first half of the accounts.</summary>
    private async Task RunAsync(SupervisedClient client)
    {
        for (int turn = 0; !stop.IsCancellationRequested; turn++)
        {
            try
            {
                string number = await TransferAsync(client.Current, turn % (Accounts / 2), (turn + 3) % (Accounts / 2));
                Acknowledged[number] = (DateTimeOffset.UtcNow, client);
            }
            catch (LoomException failure)
            {
                Failures.Enqueue(failure.Message);
            }

            await Task.Delay(20);
        }
    }

    public sealed record Receipt(string Number);

    private sealed class Receipts : LoomMap<long, Receipt>
    {
        public Receipts(ILoomStore store)
            : base(store, "receipts") => AddIndex("number", receipt => receipt.Number, unique: true);
    }
}
