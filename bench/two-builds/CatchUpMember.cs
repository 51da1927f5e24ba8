using Microsoft.Extensions.Logging;
using BankAccount = Loom.Bench.Bank.Account;

/// <summary>
/// One voter of catch-up.py, with the bank's accounts. It runs a step for each line of its input, and then prints "done".
/// It also prints its log.
/// </summary>
internal sealed class CatchUpMember(LoomStore store, int records)
{
    private const int InCommit = 200;

    private readonly LoomMap<long, BankAccount> accounts = new(store, "accounts");

    /// <summary>Runs the member m0, m1 or m2. With a short log, it keeps none for a member that is down.</summary>
    public static async Task RunAsync(string root, int firstPort, int records, string name, bool hasShortLog)
    {
        LoomOptions options = new()
        {
            Name = name,
            DataDirectory = $"{root}/{name}",
            InitialCluster = [.. Enumerable.Range(0, 3).Select(MemberAt)],
            PreferredDatacenters = ["dc0", "dc1"],
            RequestTimeout = TimeSpan.FromMinutes(2),
            SnapshotCatchUpEntries = hasShortLog ? 0 : 5000,
            LoggerFactory = new PrintedLog(),
        };
        await using LoomStore store = await LoomStore.OpenAsync(options);
        CatchUpMember member = new(store, records);
        while (Console.ReadLine() is { } step)
        {
            await member.RunAsync(step.Split(' '));
            Console.WriteLine("done");
        }

        InitialMember MemberAt(int i) =>
            new($"m{i}", $"dc{i}", MemberRole.Voter, [$"http://127.0.0.1:{firstPort + i}"]);
    }

    private Task RunAsync(string[] step) =>
        step switch
        {
            ["follow"] => FollowAsync(),
            ["load"] => LoadAsync(),
            ["update", var count] => UpdateAsync(int.Parse(count)),
            ["count"] => CountAsync(),
            _ => throw new ArgumentOutOfRangeException(nameof(step), step[0], "There is no such step."),
        };

    /// <summary>Waits until this member has applied all that is committed.</summary>
    private async Task FollowAsync()
    {
        while (true)
        {
            try
            {
                await store.ReadBarrierAsync();
                return;
            }
            catch (LoomException)
            {
                await Task.Delay(100);
            }
        }
    }

    private Task LoadAsync()
    {
        AddIndexes();
        return accounts.LoadAsync(Enumerable.Range(0, records).Select(id => BankAccount.Open(id, records)), one =>
            one.Id
        );
    }

    /// <summary>Changes the balances of this many accounts, in a scattered order.</summary>
    private async Task UpdateAsync(int count)
    {
        const long Prime = 611_953;
        AddIndexes();
        foreach (int[] numbers in Enumerable.Range(0, count).Chunk(InCommit))
        {
            await store.CommitAsync(t =>
            {
                foreach (long id in numbers.Select(number => number * Prime % records))
                {
                    t.Put(accounts, id, BankAccount.Open(id, records).Post(100));
                }
            });
        }
    }

    private async Task CountAsync()
    {
        Console.WriteLine($"records: {await accounts.All().CountAsync()}");
        Console.WriteLine($"heap, MiB: {GC.GetTotalMemory(forceFullCollection: true) >> 20}");
    }

    private void AddIndexes()
    {
        accounts.AddIndex("customer", account => account.Customer);
        accounts.AddIndex("balance", account => account.Balance);
    }

    private sealed class PrintedLog : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => this;

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

        public void Log<TState>(
            LogLevel logLevel,
            EventId eventId,
            TState state,
            Exception? exception,
            Func<TState, Exception?, string> formatter
        ) =>
            Console.WriteLine($"{eventId.Name}: {formatter(state, exception)} {exception?.GetBaseException().Message}");

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public void AddProvider(ILoggerProvider provider) { }

        public void Dispose() { }
    }
}
