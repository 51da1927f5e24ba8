// One side of run.py. It stores orders in a member, and then runs one list for each line of its input: embedded, or through
// a client in this same process, so that the CPU of both ends counts.
using System.Diagnostics;

string directory = args[0];
string port = args[1];
int records = int.Parse(args[2]);
WebApplicationBuilder builder = WebApplication.CreateBuilder([$"--Kestrel:Endpoints:Loom:Url=http://127.0.0.1:{port}"]);
builder.Logging.ClearProviders();
builder
    .Services.AddLoom(options =>
    {
        options.DataDirectory = directory;
        options.SingleMember = true;
    })
    .AddClientEndpoint();
await using WebApplication app = builder.Build();
app.MapLoom();
await app.StartAsync();

ILoomStore store = app.Services.GetRequiredService<ILoomStore>();
await using LoomClient client = new($"http://127.0.0.1:{port}");
LoomMap<long, Order> orders = new(store, "orders");
Dictionary<string, Lists> ways = new() { ["embedded"] = new(orders), ["client"] = new(new(client, "orders")) };
await orders.LoadAsync(Enumerable.Range(0, records).Select(Order.Number), order => order.Id);
Console.WriteLine(string.Join(';', ways["embedded"].Keys));

while (Console.ReadLine()?.Split(';') is [var way, var name])
{
    Console.WriteLine(way == "puts" ? await LongestPutAsync(scans: int.Parse(name)) : await TimeAsync(ways[way][name]));
}

await app.StopAsync();

// Returns the milliseconds of CPU that the process takes for one call, and that call's result.
static async Task<string> TimeAsync(Func<Task<long>> list)
{
    TimeSpan before = Environment.CpuUsage.TotalTime;
    Stopwatch turn = Stopwatch.StartNew();
    long result = 0;
    int calls = 0;
    for (; turn.ElapsedMilliseconds < 200; calls++)
    {
        result = await list();
    }

    return FormattableString.Invariant(
        $"{(Environment.CpuUsage.TotalTime - before).TotalMilliseconds / calls} {result}"
    );
}

// Returns the milliseconds of the longest put while some callers scan all records again and again, and the number of puts.
async Task<string> LongestPutAsync(int scans)
{
    Stopwatch run = Stopwatch.StartNew();
    bool GoesOn() => run.Elapsed < TimeSpan.FromSeconds(10);
    Task scanning = Task.WhenAll(Enumerable.Range(0, scans).Select(_ => Task.Run(ScanAsync)));
    List<double> puts = [];
    while (GoesOn())
    {
        long start = Stopwatch.GetTimestamp();
        await orders.PutAsync(records, Order.Number(records));
        puts.Add(Stopwatch.GetElapsedTime(start).TotalMilliseconds);
    }

    await scanning;
    return FormattableString.Invariant($"{puts.Max()} {puts.Count}");

    async Task ScanAsync()
    {
        while (GoesOn())
        {
            await ways["embedded"]["a filter over all"]();
        }
    }
}
