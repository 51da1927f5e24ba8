namespace Loom.Server.Cli.Revert;

/// <summary>
/// One key at the three points in time that a revert compares: before the mistake that it undoes, at the end of that
/// mistake, and now. A state is null if the key does not exist then.
/// </summary>
/// <param name="Key">The key.</param>
/// <param name="Good">The key's state before the mistake.</param>
/// <param name="Bad">Its state at the end of the mistake.</param>
/// <param name="Now">Its current state.</param>
internal sealed record KeyStates(ReadOnlyMemory<byte> Key, KeyValue? Good, KeyValue? Bad, KeyValue? Now)
{
    /// <summary>
    /// Whether the writes that the revert undoes have changed the key, and the key still differs from its state before
    /// them.
    /// </summary>
    public bool Differs => !HaveOneValue(Good, Bad) && !HaveOneValue(Good, Now);

    public bool WasWrittenLater => Bad?.ModRevision != Now?.ModRevision;

    /// <summary>
    /// Returns, in key order, each key of a range that exists before the mistake that a revert undoes, at the end of
    /// that mistake, or now, with its state at each of these points.
    /// </summary>
    public static async IAsyncEnumerable<KeyStates> ReadAsync(KeyRange range, StoreAt good, StoreAt bad, StoreAt now)
    {
        await using Cursor goodKeys = new(good.ScanAsync(range));
        await using Cursor badKeys = new(bad == now ? AsyncEnumerable.Empty<KeyValue>() : bad.ScanAsync(range));
        await using Cursor nowKeys = new(now.ScanAsync(range));
        while (
            Lower(await goodKeys.PeekAsync(), Lower(await badKeys.PeekAsync(), await nowKeys.PeekAsync())) is { } next
        )
        {
            KeyValue? present = nowKeys.TakeIf(next.Key);
            yield return new KeyStates(
                next.Key,
                goodKeys.TakeIf(next.Key),
                bad == now ? present : badKeys.TakeIf(next.Key),
                present
            );
        }
    }

    public static bool Expires(KeyValue? pair) => pair is not null && pair.Lease != LeaseId.None;

    /// <summary>
    /// Returns whether two states of a key have the same value, and both or neither expire. Which lease they have does
    /// not count, because each renewal may change it.
    /// </summary>
    private static bool HaveOneValue(KeyValue? one, KeyValue? other) =>
        one is null || other is null
            ? ReferenceEquals(one, other)
            : one.Value.Span.SequenceEqual(other.Value.Span) && Expires(one) == Expires(other);

    private static KeyValue? Lower(KeyValue? one, KeyValue? other) =>
        one is null || other?.Key.Span.SequenceCompareTo(one.Key.Span) < 0 ? other : one;

    private sealed class Cursor(IAsyncEnumerable<KeyValue> pairs) : IAsyncDisposable
    {
        private readonly IAsyncEnumerator<KeyValue> rest = pairs.GetAsyncEnumerator();
        private KeyValue? next;

        public async ValueTask<KeyValue?> PeekAsync() => next ??= await rest.MoveNextAsync() ? rest.Current : null;

        public KeyValue? TakeIf(ReadOnlyMemory<byte> key)
        {
            if (next is not { } pair || !pair.Key.Span.SequenceEqual(key.Span))
            {
                return null;
            }

            next = null;
            return pair;
        }

        public ValueTask DisposeAsync() => rest.DisposeAsync();
    }
}
