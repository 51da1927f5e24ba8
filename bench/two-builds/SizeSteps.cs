using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using BankAccount = Loom.Bench.Bank.Account;

/// <summary>One side of sizes.py: a member with the bank's accounts. Each step prints lines of "name: number".</summary>
internal sealed class SizeSteps(LoomStore store, string root, int records)
{
    private const double MiB = 1 << 20;

    private readonly LoomMap<long, BankAccount> accounts = new(store, "accounts");
    private Func<string, LoomQuery<long, BankAccount>> ofCustomer = null!;
    private Func<Task<long>> countEntries = null!;
    private Func<Task> rebuildIndexes = null!;

    private static long Heap => GC.GetTotalMemory(forceFullCollection: true);

    private long Files =>
        new DirectoryInfo($"{root}/first/records")
            .EnumerateFiles("*", SearchOption.AllDirectories)
            .Sum(file => file.Length);

    /// <summary>Opens the member in <paramref name="root"/>, which may have data of an earlier run, and runs steps.</summary>
    public static async Task RunAsync(string root, int port, int records, string[] steps)
    {
        LoomStore store = null!;
        LoomOptions options = steps is ["observe", ..]
            ? ObserverOf(root, port)
            : OptionsOf(root, MemberAt("first", port));
        await MeasureAsync("start", async () =>
        {
            store = await LoomStore.OpenAsync(options);
            await store.ReadBarrierAsync();
        });
        await using (store)
        {
            SizeSteps run = new(store, root, records);
            run.AddIndexes();
            foreach (string step in steps)
            {
                await MeasureAsync(step, () => run.RunAsync(step, port));
            }
        }
    }

    private static InitialMember MemberAt(string name, int port) =>
        new(name, "here", MemberRole.Voter, [$"http://127.0.0.1:{port}"]);

    private static LoomOptions OptionsOf(string root, params InitialMember[] selfAndOthers) =>
        new()
        {
            Name = selfAndOthers[0].Name,
            DataDirectory = $"{root}/{selfAndOthers[0].Name}",
            InitialCluster = [.. selfAndOthers],
            JoinOnly = selfAndOthers.Length > 1,
            QuotaBytes = 64L << 30,
            RequestTimeout = TimeSpan.FromMinutes(2),
        };

    private static LoomOptions ObserverOf(string root, int port) =>
        new()
        {
            Name = "observer",
            DataDirectory = $"{root}/observer",
            Seeds = [$"http://127.0.0.1:{port}"],
            RequestTimeout = TimeSpan.FromMinutes(10),
        };

    private static void Print(string name, double number) =>
        Console.WriteLine(FormattableString.Invariant($"{name}: {number}"));

    private static async Task MeasureAsync(string step, Func<Task> work)
    {
        Console.WriteLine(step);
        TimeSpan cpu = Environment.CpuUsage.TotalTime;
        Stopwatch time = Stopwatch.StartNew();
        await work();
        Print("time, s", time.Elapsed.TotalSeconds);
        Print("CPU, s", (Environment.CpuUsage.TotalTime - cpu).TotalSeconds);
        Print("heap, MiB", Heap / MiB);
        Print("peak of the process, MiB", Process.GetCurrentProcess().PeakWorkingSet64 / MiB);
    }

    private static Task ForAsync(int count, int callers, Func<int, Task> call) =>
        Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = callers }, (i, _) => new(call(i)));

    private Task RunAsync(string step, int port) =>
        step switch
        {
            "load" => LoadAsync(accounts),
            "load-plain" => LoadAsync(new(store, "accounts")),
            "load-ttl" => GrowthAsync(records, LoadWithTtlAsync),
            "garbage" => Task.Run(MakeGarbage),
            "update" => GrowthAsync(records, UpdateAsync),
            "tags" => ChangeDatesAsync(),
            "idle" => PutBesideAsync(() => Task.Delay(TimeSpan.FromSeconds(15))),
            "build" => GrowthAsync(records, () => PutBesideAsync(BuildAsync)),
            "drop" => PutBesideAsync(DropAsync),
            "fill" => FillAsync(),
            "count" => CountAsync(),
            "query" => QueryAsync(),
            "backup" => BackUpAsync(),
            "join" => JoinAsync(port),
            "observe" => CountAsync(),
            "serve" => Task.Run(Console.ReadLine),
            _ => throw new ArgumentOutOfRangeException(nameof(step), step, "There is no such step."),
        };

    /// <summary>Prints what stays of each of <paramref name="count"/> writes.</summary>
    private async Task GrowthAsync(int count, Func<Task> write)
    {
        double heap = Heap;
        double files = Files;
        double quota = store.Status.SizeInUseBytes;
        await write();
        Print("memory for each, B", (Heap - heap) / count);
        Print("files for each, B", (Files - files) / count);
        Print("quota for each, B", (store.Status.SizeInUseBytes - quota) / count);
    }

    /// <summary>The first fifth fills the caches of fixed size, so that they do not count as the cost of records.</summary>
    private async Task LoadAsync(LoomMap<long, BankAccount> map)
    {
        int first = records / 5;
        await LoadAsync(map, 0, first);
        await GrowthAsync(records - first, () => LoadAsync(map, first, records - first));
    }

    private Task LoadAsync(LoomMap<long, BankAccount> map, int first, int count) =>
        map.LoadAsync(Enumerable.Range(first, count).Select(id => BankAccount.Open(id, records)), one => one.Id);

    private Task LoadWithTtlAsync()
    {
        const int InCommit = 200;
        return ForAsync(records / InCommit, callers: 4, commit => store.CommitAsync(t =>
            {
                for (int id = commit * InCommit; id < (commit + 1) * InCommit; id++)
                {
                    t.Put(accounts, id, BankAccount.Open(id, records), TimeSpan.FromDays(1));
                }
            }));
    }

    /// <summary>Plays an application that allocates 4 GB. A cache of 40 MB and some large buffers live for a while.</summary>
    private static void MakeGarbage()
    {
        const int Requests = 2_000_000;
        byte[][] cache = new byte[40_000][];
        long before = Environment.WorkingSet;
        long most = before;
        TimeSpan paused = GC.GetTotalPauseDuration();
        for (int i = 0; i < Requests; i++)
        {
            cache[i % 10 == 0 ? i / 10 % cache.Length : 0] = new byte[1000];
            if (i % 200 == 0)
            {
                cache[1] = new byte[200_000];
                Array.Fill(cache[1], (byte)1);
                most = Math.Max(most, Environment.WorkingSet);
            }
        }

        Print("process before, MiB", before / MiB);
        Print("process at most, MiB", most / MiB);
        Print("pauses of the collector, s", (GC.GetTotalPauseDuration() - paused).TotalSeconds);
    }

    /// <summary>Changes each balance once, in a scattered order.</summary>
    private Task UpdateAsync()
    {
        const int InCommit = 200;
        const long Prime = 611_953;
        return ForAsync(records / InCommit, callers: 4, commit => store.CommitAsync(t =>
            {
                for (int i = commit * InCommit; i < (commit + 1) * InCommit; i++)
                {
                    long id = i * Prime % records;
                    t.Put(accounts, id, BankAccount.Open(id, records).Post(100));
                }
            }));
    }

    private async Task ChangeDatesAsync()
    {
        const int Changes = 15_000;
        LoomMap<long, Article> articles = new(store, "articles");
        articles.AddListIndex("tag", article => article.Tags);
        articles.AddIndex("changed", article => article.Changed);
        string[] tags = [.. Enumerable.Range(0, 120).Select(_ => $"{Guid.NewGuid()}")];

        // The first round fills the caches.
        await ChangeAsync(0);
        await GrowthAsync(Changes, () => ChangeAsync(Changes));

        Task ChangeAsync(int first) =>
            ForAsync(Changes, callers: 64, i =>
                articles.PutAsync(1, new Article(tags, DateTime.UnixEpoch.AddSeconds(first + i)))
            );
    }

    private async Task BuildAsync()
    {
        await rebuildIndexes();
    }

    /// <summary>Drops an index, and waits for the store to delete the key that the index has for each record.</summary>
    private async Task DropAsync()
    {
        long keysLeft = store.Status.KeyCount - records;
        await accounts.DropIndexAsync("customer");
        await UntilAsync(() => store.Status.KeyCount <= keysLeft);
        await store.Maintenance.CompactAsync(await store.ReadBarrierAsync(), waitUntilFreed: true);
    }

    private static async Task UntilAsync(Func<bool> isDone)
    {
        using CancellationTokenSource timeout = new(TimeSpan.FromMinutes(15));
        while (!isDone())
        {
            await Task.Delay(100, timeout.Token);
        }
    }

    /// <summary>Prints how long small puts of another key take while some work runs.</summary>
    private async Task PutBesideAsync(Func<Task> work)
    {
        await store.PutAsync("other", 0);
        List<double> milliseconds = [];
        Task running = Task.Run(work);
        do
        {
            long start = Stopwatch.GetTimestamp();
            await store.PutAsync("other", 1);
            milliseconds.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
            await Task.Delay(10);
        } while (!running.IsCompleted);

        await running;
        milliseconds.Sort();
        Print("median put, ms", milliseconds[milliseconds.Count / 2]);
        Print("99th percentile of puts, ms", milliseconds[milliseconds.Count * 99 / 100]);
        Print("longest put, ms", milliseconds[^1]);
    }

    /// <summary>Loads until the member refuses. Run it with a limited heap.</summary>
    private async Task FillAsync()
    {
        try
        {
            await LoadAsync(accounts, 0, int.MaxValue);
        }
        catch (LoomException refusal)
        {
            Console.Error.WriteLine($"{refusal.Code}: {refusal.Message}");
        }
    }

    /// <summary>Adds the two indexes, and hides how each build queries them.</summary>
    private void AddIndexes()
    {
#if HAS_LINQ
        LoomIndex byCustomer = accounts.AddIndex("customer", account => account.Customer);
        LoomIndex byBalance = accounts.AddIndex("balance", account => account.Balance);
        ofCustomer = customer => accounts.Where(account => account.Customer == customer);
        countEntries = () => accounts.LongCountAsync(account => account.Balance > long.MinValue);
#else
        LoomIndex<string, long, BankAccount> byCustomer = accounts.AddIndex("customer", account => account.Customer);
        LoomIndex<long, long, BankAccount> byBalance = accounts.AddIndex("balance", account => account.Balance);
        ofCustomer = customer => byCustomer.EqualTo(customer);
        countEntries = async () => await byBalance.All().CountAsync();
#endif
        rebuildIndexes = async () =>
        {
            await byCustomer.RebuildAsync();
            await byBalance.RebuildAsync();
        };
    }

    private async Task CountAsync()
    {
        Print("records", await accounts.All().CountAsync());
        Print("entries of an index", await countEntries());
    }

    private async Task QueryAsync()
    {
        double[] milliseconds = new double[1000];
        for (int i = 0; i < milliseconds.Length; i++)
        {
            string customer = BankAccount.CustomerName(Random.Shared.Next(records / BankAccount.PerCustomer));
            long start = Stopwatch.GetTimestamp();
            int found = (await ofCustomer(customer).ToPageAsync(100)).Items.Count;
            milliseconds[i] = Stopwatch.GetElapsedTime(start).TotalMilliseconds;
            if (found != BankAccount.PerCustomer)
            {
                throw new InvalidOperationException($"{customer} has {found} accounts.");
            }
        }

        Print("median for 50 records, ms", milliseconds.Order().ElementAt(milliseconds.Length / 2));
    }

    private async Task BackUpAsync()
    {
        await using Stream backup = await store.Maintenance.OpenBackupAsync();
        await using FileStream file = File.Create($"{root}/backup", 1 << 20, FileOptions.DeleteOnClose);
        await backup.CopyToAsync(file);
        file.Flush(flushToDisk: true);
        Print("size, MiB", file.Length / MiB);
    }

    /// <summary>Starts a second member in this process, and waits until it has all records.</summary>
    private async Task JoinAsync(int firstPort)
    {
        using TcpListener free = new(IPAddress.Loopback, 0);
        free.Start();
        InitialMember second = MemberAt("second", ((IPEndPoint)free.LocalEndpoint).Port);
        free.Stop();

        await store.Cluster.AddMemberAsync(second.Name, second.PeerUrls, second.Datacenter);
        await using LoomStore joined = await LoomStore.OpenAsync(OptionsOf(root, second, MemberAt("first", firstPort)));
        await UntilAsync(() => joined.Status.Revision.Number >= store.Status.Revision.Number);
        SizeSteps copy = new(joined, root, records);
        copy.AddIndexes();
        Print("entries of an index", await copy.countEntries());
    }

    internal sealed record Article(string[] Tags, DateTime Changed);
}
