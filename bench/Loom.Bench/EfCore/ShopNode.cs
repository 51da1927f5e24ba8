using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Loom.Bench.Bank;
using Loom.Bench.Cluster;
using Loom.Bench.Wan;
using Loom.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Infrastructure;

namespace Loom.Bench.EfCore;

/// <summary>The application's process, which answers <see cref="NodeCommands"/>. Each call takes a context from a pool.</summary>
internal sealed class ShopNode(DbContextOptions<Shop> options, int rows)
{
    public const string Role = "efcore-node";

    /// <summary>The rate of the pages whose time is measured. They do not wait for each other.</summary>
    public const int PagesPerSecond = 20;

    private static readonly JsonSerializerOptions AnswerFormat = new() { Converters = { new PlainDecimals() } };

    private readonly PooledDbContextFactory<Shop> contexts = new(options);

    // Only a process with callers needs the keys.
    private ShopData Data => field ??= new(rows);

    /// <summary>The arguments are <c>postgres ROWS CONNECTION</c>, or <c>member ROWS LEASES</c> and those of <see cref="LibraryNode"/>.</summary>
    public static async Task<int> RunAsync(string[] args)
    {
        if (args is ["postgres", string size, string connection])
        {
            return await NodeCommands.ServeAsync(
                member: null,
                new ShopNode(OnPostgres(connection), Number(size)).DoAsync
            );
        }

        await using ILoomReplica store = await LibraryNode.OpenAsync(args[3..], member =>
        {
            LoomSettings.Apply(member);
            member.ReadLeases = bool.Parse(args[2]);
        });

        // The parent process limits each wait.
        DbContextOptions<Shop> onLoom = new DbContextOptionsBuilder<Shop>()
            .UseLoom(store, loom => loom.CommandTimeout(0))
            .Options;
        return await NodeCommands.ServeAsync(store, new ShopNode(onLoom, Number(args[1])).DoAsync);
    }

    private static DbContextOptions<Shop> OnPostgres(string connection) =>
        new DbContextOptionsBuilder<Shop>().UseNpgsql(connection).Options;

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);

    private static QueryFreshness FreshnessOf(string name) =>
        name switch
        {
            nameof(QueryFreshness.Latest) => QueryFreshness.Latest,
            nameof(QueryFreshness.OncePerContext) => QueryFreshness.OncePerContext,
            nameof(QueryFreshness.Bounded) => QueryFreshness.Bounded(FreshnessRun.MaxAge),
            nameof(QueryFreshness.Local) => QueryFreshness.Local,
            _ => throw new ArgumentException($"The freshness '{name}' is unknown.", nameof(name)),
        };

    private async Task<object> DoAsync(string line) =>
        line.Split(' ') switch
        {
            ["fill"] => await FillAsync(),
            ["copy", .. string[] connection] => await CopyAsync(string.Join(' ', connection)),
            ["answer", string call] => await AnswerAsync(ShopCall.Named(call)),
            ["run", string call, string milliseconds, string seed] => await RunAsync(
                ShopCall.Named(call),
                TimeSpan.FromMilliseconds(Number(milliseconds)),
                Number(seed)
            ),
            ["pages", string freshness, string seconds, string perSecond] => await TimePagesAsync(
                FreshnessOf(freshness),
                Number(seconds),
                Number(perSecond)
            ),
            ["balanced"] => await IsBalancedAsync(),
            _ => throw new InvalidOperationException($"The command '{line}' is unknown."),
        };

    private async Task<bool> FillAsync()
    {
        await using Shop db = new(options);
        await Data.FillAsync(db);
        return true;
    }

    private async Task<bool> CopyAsync(string connection)
    {
        await using Shop source = new(OnPostgres(connection));
        await using Shop target = new(options);
        LoomCopyResult result = await source.CopyToAsync(target);
        return result.Warnings.Count == 0
            ? true
            : throw new InvalidOperationException(string.Join(' ', result.Warnings));
    }

    private async Task<bool> IsBalancedAsync()
    {
        await using Shop db = new(options);
        return await db.Customers.SumAsync(customer => customer.Balance)
            == Data.Customers.Length * ShopData.OpeningBalance;
    }

    private async Task<IReadOnlyList<object>> CallAsync(ShopCall call, Random random, QueryFreshness? freshness = null)
    {
        await using Shop db = await contexts.CreateDbContextAsync();
        if (freshness is { } wanted)
        {
            db.Database.SetFreshness(wanted);
        }

        return await call.RunAsync(db, Data, random);
    }

    /// <summary>Makes a call with up to 20 fixed arguments, and hashes all rows.</summary>
    private async Task<ShopAnswer> AnswerAsync(ShopCall call)
    {
        List<string> all = [];
        int calls = 0;
        for (bool isNew = true; isNew && calls < 20; calls++)
        {
            Random random = new(calls);
            string[] texts =
            [
                .. (await CallAsync(call, random)).Select(row => JsonSerializer.Serialize(row, AnswerFormat)),
            ];
            all.AddRange(call.IsOrdered ? texts : texts.Order(StringComparer.Ordinal));

            // A call that draws no argument would only repeat its answer, and may take long.
            isNew = random.Next() != new Random(calls).Next();
        }

        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', all)));
        return new((double)all.Count / calls, Convert.ToHexString(hash), all.FirstOrDefault());
    }

    /// <summary>Runs a closed loop, in which each caller makes at least one call.</summary>
    private async Task<ShopTurn> RunAsync(ShopCall call, TimeSpan duration, int seed)
    {
        long began = Stopwatch.GetTimestamp();
        int[] calls = await Task.WhenAll(
            Enumerable.Range(0, call.Callers).Select(caller => Task.Run(() => LoopAsync(new((seed * 100) + caller))))
        );
        return new(calls.Sum(), Stopwatch.GetElapsedTime(began).TotalSeconds);

        async Task<int> LoopAsync(Random random)
        {
            int count = 0;
            do
            {
                _ = await CallAsync(call, random);
                count++;
            } while (Stopwatch.GetElapsedTime(began) < duration);
            return count;
        }
    }

    private async Task<PageTimes> TimePagesAsync(QueryFreshness freshness, int seconds, int perSecond)
    {
        ShopCall page = ShopCall.Named("five");
        Samples times = await Samples.AtRateAsync<IReadOnlyList<object>>(perSecond, seconds, number =>
            new(CallAsync(page, new(number), freshness))
        );
        return new(times.Quantile(0.5) / 1000, times.Quantile(0.99) / 1000);
    }

    /// <summary>Drops trailing zeros, of which a product has more on PostgreSQL.</summary>
    private sealed class PlainDecimals : JsonConverter<decimal>
    {
        public override decimal Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetDecimal();

        public override void Write(Utf8JsonWriter writer, decimal value, JsonSerializerOptions options) =>
            writer.WriteRawValue(value.ToString("G29", CultureInfo.InvariantCulture));
    }
}

/// <summary>What a call returns: the mean number of rows, a hash of all, and the first for an error message.</summary>
internal sealed record ShopAnswer(double Rows, string Hash, string? FirstRow);

/// <summary>One database's turn in a round. The parent process adds the CPU time.</summary>
internal sealed record ShopTurn(int Calls, double Seconds, double CpuSeconds = 0);

/// <summary>The times of pages, in ms.</summary>
internal sealed record PageTimes(double Median, double P99);
