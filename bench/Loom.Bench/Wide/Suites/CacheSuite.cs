using System.Text;
using Loom.Bench.Wide.Records;
using Microsoft.Extensions.Caching.Distributed;
using static System.FormattableString;

namespace Loom.Bench.Wide.Suites;

/// <summary>The same calls of <see cref="IDistributedCache"/> on Loom and on Redis.</summary>
internal sealed class CacheSuite(Connections connections) : Suite
{
    private const int Entries = 1000;

    private static readonly DistributedCacheEntryOptions ForAnHour = new()
    {
        AbsoluteExpirationRelativeToNow = TimeSpan.FromHours(1),
    };

    public override IEnumerable<Case> Cases =>
        [
            new("cache-get", "gets an entry of the cache")
            {
                Callers = Case.OneAndMany,
                Store = GetAsync,
                Redis = GetAsync,
            },
            new("cache-set", "sets an entry of the cache, which expires in an hour")
            {
                Writes = true,
                Callers = Case.OneAndMany,
                Store = SetAsync,
                Redis = SetAsync,
            },
        ];

    public override Task LoadAsync(Side side) =>
        Parallel.ForAsync(0, Entries, new ParallelOptions { MaxDegreeOfParallelism = 16 }, async (number, token) =>
            await connections.Cache.SetAsync(KeyOf(number), ValueOf(number), ForAnHour, token)
        );

    private static string KeyOf(int number) => Invariant($"entry-{Scatter.GuidOf(number)}");

    private static byte[] ValueOf(int number) => Encoding.ASCII.GetBytes(Prose.Of(number, 1000));

    private async Task<object?> GetAsync(Call call) => await connections.Cache.GetAsync(KeyOf(call.Below(Entries)));

    /// <summary>A check has a key of its own, so that it reads back what it has set.</summary>
    private async Task<object?> SetAsync(Call call)
    {
        string key = KeyOf(call.IsCheck ? Entries + call.Number : call.Below(Entries));
        await connections.Cache.SetAsync(key, ValueOf(call.Number), ForAnHour);
        return call.IsCheck ? await connections.Cache.GetAsync(key) : null;
    }
}
