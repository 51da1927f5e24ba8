using System.Globalization;
using Loom.Testing;
using NUnit.Framework;
using static Loom.TestSupport.JobTesting;

namespace Loom.Scenarios.Versions;

/// <summary>
/// The content of a test store as text. The first line has its date and its revision. Each further line has a key,
/// its create and mod revisions, its lease with the seconds that are left, and its value.
/// </summary>
internal static class GoldenPairs
{
    public static async Task<string[]> SaveAsync(LoomTestStore test)
    {
        IReadOnlyList<KeyValue> pairs = await AllAsync(test);
        List<string> lines = [$"{test.Time.GetUtcNow():O}\t{(await test.Store.ReadBarrierAsync()).Number}"];
        foreach (KeyValue pair in pairs)
        {
            TimeSpan left = pair.Lease == default ? default : await TimeLeftAsync(test.Store, pair.Lease);
            lines.Add(
                string.Join(
                    '\t',
                    Uri.EscapeDataString(S(pair.Key)).Replace("%2F", "/", StringComparison.Ordinal),
                    pair.CreateRevision.Number,
                    pair.ModRevision.Number,
                    pair.Lease.Number,
                    (long)left.TotalSeconds,
                    $"0x{Convert.ToHexString(pair.Value.Span)}"
                )
            );
        }

        return [.. lines];
    }

    public static async Task<IReadOnlyList<KeyValue>> AllAsync(LoomTestStore test) =>
        (await test.Store.RangeAsync(new RangeQuery(KeyRange.All), ReadConsistency.Linearizable)).KeyValues;

    /// <summary>Writes each key at its own revisions, because jobs store revisions and compare them with those of keys.</summary>
    public static async Task<LoomTestStore> LoadAsync(string[] lines)
    {
        string[] head = lines[0].Split('\t');
        string[][] pairs = [.. lines.Skip(1).Select(line => line.Split('\t'))];
        LoomTestStore test = new(start: DateTimeOffset.Parse(head[0], CultureInfo.InvariantCulture));
        foreach (string[] pair in pairs.Where(pair => pair[3] != "0").DistinctBy(pair => pair[3]))
        {
            await test.Store.Leases.GrantAsync(TimeSpan.FromSeconds(Number(pair[4])), new LeaseId(Number(pair[3])));
        }

        for (long revision = (await test.Store.ReadBarrierAsync()).Number + 1; revision <= Number(head[1]); revision++)
        {
            Operation[] puts =
            [
                new PutOperation(B("filler"), default),
                .. pairs
                    .Where(pair => Number(pair[1]) == revision || Number(pair[2]) == revision)
                    .Select(pair => new PutOperation(
                        B(Uri.UnescapeDataString(pair[0])),
                        Convert.FromHexString(pair[5][2..])
                    )
                    {
                        Lease = new LeaseId(Number(pair[3])),
                    }),
            ];
            await test.Store.TransactAsync(new Transaction([], puts, []));
        }

        await test.Store.DeleteAsync("filler");
        Assert.That((await SaveAsync(test))[1..], Is.EqualTo(lines[1..]), "the store has the recorded keys");
        return test;
    }

    private static async Task<TimeSpan> TimeLeftAsync(LoomStore store, LeaseId lease) =>
        (await store.Leases.GetAsync(lease)).Remaining;

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);
}
