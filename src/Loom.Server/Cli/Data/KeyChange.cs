using Loom.Server.Cli.Client;

namespace Loom.Server.Cli.Data;

/// <summary>A key whose value differs between two revisions. A side is null where the key does not exist.</summary>
internal sealed record KeyChange(KeyValue? Before, KeyValue? After)
{
    private const int KeysInPage = 2_000;
    private const int KeysAtOnce = 16;
    private const int PairBytes = 100;

    public ReadOnlyMemory<byte> Key => (After ?? Before)!.Key;

    public string Kind =>
        Before is null ? "added"
        : After is null ? "deleted"
        : "changed";

    /// <summary>Returns about how many bytes a key and its value take in memory, or 0 for null.</summary>
    public static long BytesOf(KeyValue? pair) => pair is null ? 0 : PairBytes + pair.Key.Length + pair.Value.Length;

    /// <summary>
    /// Returns the keys of a range whose values differ between two revisions, in key order. It lists the keys of both
    /// revisions page by page, and reads the values only of those that were written in between.
    /// </summary>
    public static async IAsyncEnumerable<KeyChange> FindAsync(CommandClient client, KeyRange range, long from, long to)
    {
        await foreach (KeyChange[] some in WrittenAsync(client, range, from, to).Chunk(KeysAtOnce))
        {
            Task<KeyValue?[]> before = Task.WhenAll(some.Select(change => WithValueAsync(client, change.Before, from)));
            Task<KeyValue?[]> after = Task.WhenAll(some.Select(change => WithValueAsync(client, change.After, to)));
            KeyValue?[][] sides = await Task.WhenAll(before, after);
            foreach ((KeyValue? old, KeyValue? now) in sides[0].Zip(sides[1]))
            {
                if (old is null || now is null || !old.Value.Span.SequenceEqual(now.Value.Span))
                {
                    yield return new KeyChange(old, now);
                }
            }
        }
    }

    private static async IAsyncEnumerable<KeyChange> WrittenAsync(
        CommandClient client,
        KeyRange range,
        long from,
        long to
    )
    {
        await using IAsyncEnumerator<KeyValue> old = Keys(from),
            now = Keys(to);
        bool hasOld = await old.MoveNextAsync();
        bool hasNow = await now.MoveNextAsync();
        while (hasOld || hasNow)
        {
            int order =
                !hasOld ? 1
                : !hasNow ? -1
                : old.Current.Key.Span.SequenceCompareTo(now.Current.Key.Span);
            if (order != 0 || old.Current.ModRevision != now.Current.ModRevision)
            {
                yield return new KeyChange(order <= 0 ? old.Current : null, order >= 0 ? now.Current : null);
            }

            hasOld = order <= 0 ? await old.MoveNextAsync() : hasOld;
            hasNow = order >= 0 ? await now.MoveNextAsync() : hasNow;
        }

        IAsyncEnumerator<KeyValue> Keys(long revision) => KeysAsync(client, range, revision).GetAsyncEnumerator();
    }

    private static async IAsyncEnumerable<KeyValue> KeysAsync(CommandClient client, KeyRange range, long revision)
    {
        RangeQuery request = new(range)
        {
            Revision = new Revision(revision),
            KeysOnly = true,
            Limit = KeysInPage,
        };
        while (true)
        {
            RangeResult page = await client.RangeAsync(request);
            foreach (KeyValue pair in page.KeyValues)
            {
                yield return pair;
            }

            if (!page.HasMore)
            {
                yield break;
            }

            request = request with { Range = range with { Start = (byte[])[.. page.KeyValues[^1].Key.Span, 0] } };
        }
    }

    private static async Task<KeyValue?> WithValueAsync(CommandClient client, KeyValue? pair, long revision) =>
        pair is null
            ? null
            : (
                await client.RangeAsync(new RangeQuery(KeyRange.Single(pair.Key)) { Revision = new Revision(revision) })
            ).KeyValues[0];
}
