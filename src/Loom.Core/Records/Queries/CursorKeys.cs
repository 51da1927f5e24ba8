using System.Collections.Concurrent;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Gets the keys that encrypt the cursors of pages (<see cref="CursorSecret"/>), and keeps those of a client for a while.</summary>
internal static class CursorKeys
{
    /// <summary>The max number of keys that a client keeps for one user. Beyond it all are dropped, and fetched again.</summary>
    private const int MaxKept = 16_384;

    /// <summary>After this time a client notices that an operator has replaced the secret.</summary>
    private const long KeptMilliseconds = 60_000;

    private static readonly PerUser<ConcurrentDictionary<string, (byte[] Key, long Until)>> Kept = new(() => []);

    /// <summary>Returns the key for the cursors of a map, as the user of this store gets it.</summary>
    public static async ValueTask<byte[]> OfAsync(ILoomStore store, string map, CancellationToken ct)
    {
        // The secret is no part of the caller's transaction.
        TransactionReads.Enter(null);
        if (store is ILoomLocalStore)
        {
            return await store.GetCursorKeyAsync(map, ct).ConfigureAwait(false);
        }

        ConcurrentDictionary<string, (byte[] Key, long Until)> kept = Kept.Of(store);
        if (kept.TryGetValue(map, out (byte[] Key, long Until) known) && Environment.TickCount64 < known.Until)
        {
            return known.Key;
        }

        byte[] key = await store.GetCursorKeyAsync(map, ct).ConfigureAwait(false);
        if (kept.Count >= MaxKept)
        {
            kept.Clear();
        }

        kept[map] = (key, Environment.TickCount64 + KeptMilliseconds);
        return key;
    }
}
