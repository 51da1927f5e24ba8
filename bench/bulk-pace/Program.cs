// One replica of run.py: Program DIRECTORY NAME PEERS. A name that is not among the peers makes it an observer.
// It runs one command for each line of its input, and responds with one line.
using System.Diagnostics;
using Loom.Bench.Bank;

string name = args[1];
Dictionary<string, string> peers = args[2]
    .Split(',')
    .Select(peer => peer.Split('='))
    .ToDictionary(p => p[0], p => p[1]);
LoomOptions options = new() { DataDirectory = args[0], Name = name };
if (peers.ContainsKey(name))
{
    options.InitialCluster =
    [
        .. peers.Select(peer => new InitialMember(peer.Key, peer.Key, MemberRole.Voter, [peer.Value])),
    ];
}
else
{
    options.Seeds = [.. peers.Values];
}

await using LoomStore store = await LoomStore.OpenAsync(options);
LoomMap<long, Account> accounts = store.Map<long, Account>("accounts");
accounts.AddIndex("customer", account => account.Customer);
accounts.AddIndex("balance", account => account.Balance);
byte[] clock = "clock"u8.ToArray();
long done = 0;
int requests = 0;
int failures = 0;
double longest = 0;

while (Console.ReadLine()?.Split(' ') is [var command, .. var rest])
{
    Console.WriteLine(await RunAsync(command, rest is [var number] ? int.Parse(number) : 0));
}

async Task<object> RunAsync(string command, int records)
{
    switch (command)
    {
        case "ready":
            return await UntilAsync(async () => await store.ReadBarrierAsync());
        case "put":
            return await UntilAsync(() => store.PutAsync("put"u8.ToArray(), clock));
        case "leads":
            return store.Status.IsLeader;
        case "load":
            return await accounts.LoadAsync(Accounts(records), account => account.Id);
        case "start-loads":
#if HAS_OVERWRITE
            return Repeat(() => accounts.LoadAsync(Accounts(records), account => account.Id, overwrite: true));
#else
            return Repeat(() => accounts.LoadAsync(Accounts(records), account => account.Id));
#endif
        case "start-updates":
            return Repeat(UpdateAllAsync);
        case "start-build":
            LoomMap<long, Account> next = store.Map<long, Account>("accounts");
            return Task.Run(() => next.AddIndex("email", account => account.Email).RebuildAsync()).Id;
        case "start-clock":
            return Repeat(() => Task.WhenAll(store.PutAsync(clock, BitConverter.GetBytes(Now())), Task.Delay(100)));
        case "start-requests":
            return Repeat(() => Task.WhenAll(RequestAsync(), Task.Delay(100)));
        case "lag":
            return store.Get(clock) is { } last ? Now() - BitConverter.ToDouble(last.Value.Span) : 0;
        case "done":
            return Interlocked.Read(ref done);
        default:
            return FormattableString.Invariant($"{requests} {failures} {longest}");
    }
}

IEnumerable<Account> Accounts(int records)
{
    for (int id = 0; id < records; id++)
    {
        Interlocked.Increment(ref done);
        yield return Account.Open(id, records);
    }
}

#if HAS_UPDATE_IN_STEPS
Task UpdateAllAsync() => accounts.UpdateInStepsAsync(Post, name: $"post-{Guid.NewGuid():N}");
#else
// A build without that call needs a loop of transactions, as the application would have written it.
async Task UpdateAllAsync()
{
    long count = await accounts.All().CountAsync();
    foreach (int[] ids in Enumerable.Range(0, (int)count).Chunk(500))
    {
        await store.CommitAsync(async t =>
        {
            foreach (long id in ids)
            {
                t.Put(accounts, id, Post((await t.GetAsync(accounts, id))!));
            }
        });
    }
}
#endif

Account Post(Account account)
{
    Interlocked.Increment(ref done);
    return account.Post(1);
}

// What a page of an application does: a linearizable read and a write.
async Task RequestAsync()
{
    double start = Now();
    try
    {
        await store.GetAsync(clock, ReadConsistency.Linearizable);
        await store.PutAsync("request"u8.ToArray(), clock);
    }
    catch (LoomException error)
    {
        Console.Error.WriteLine($"{name}: {error.Code}");
        failures++;
    }

    requests++;
    longest = Math.Max(longest, Now() - start);
}

// All processes of a machine share this clock.
static double Now() => (double)Stopwatch.GetTimestamp() / Stopwatch.Frequency;

// Returns the seconds until the call has succeeded.
static async Task<double> UntilAsync(Func<Task> call)
{
    double start = Now();
    while (!await TryAsync(call)) { }

    return Now() - start;
}

static int Repeat(Func<Task> call) =>
    Task.Run(async () =>
    {
        while (true)
        {
            await TryAsync(call);
        }
    }).Id;

static async Task<bool> TryAsync(Func<Task> call)
{
    try
    {
        await call();
        return true;
    }
    catch (LoomException)
    {
        await Task.Delay(50);
        return false;
    }
}
