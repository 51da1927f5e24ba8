using System.Collections.Concurrent;
using System.Security.Cryptography;
using Loom.Core.Transactions;
using static Loom.LowLevel.Conditions;

namespace Loom.Core.Records;

/// <summary>Provides the keys that encrypt the cursors of pages. They all derive from one secret of the cluster.</summary>
/// <remarks>
/// The secret is an ordinary key, so each replica and each backup has it. A caller needs no rights to it, because a replica
/// reads or creates it on the caller's behalf, and hands out only the key of one map. A user who may not read the whole map
/// gets a key of its own, and so cannot read the cursors of others.
/// </remarks>
internal static class CursorKeys
{
    public const string SecretName = "loom/cursor-secret";
    public const int KeyBytes = 32;

    /// <summary>The max number of keys that a client keeps for one user. Beyond it all are dropped, and fetched again.</summary>
    private const int MaxKept = 16_384;

    /// <summary>After this time a client notices that an operator has replaced the secret.</summary>
    private const long KeptMilliseconds = 60_000;

    private static readonly byte[] SecretKey = KeyText.Bytes(SecretName);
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

    /// <summary>Derives a key from the secret, and creates that first if the cluster has none.</summary>
    /// <param name="store">A store with the right to read and write the secret.</param>
    /// <param name="map">The name of the map.</param>
    /// <param name="partialReader">The name of a user who may not read the whole map, or the empty name.</param>
    /// <param name="ct">Stops the waiting.</param>
    public static async ValueTask<byte[]> DeriveAsync(
        ILoomStore store,
        string map,
        string partialReader,
        CancellationToken ct
    )
    {
        KeyValue? stored = await store.GetAsync(SecretKey, ReadConsistency.Local, ct).ConfigureAwait(false);
        ReadOnlyMemory<byte> secret = stored?.Value ?? await CreateAsync(store, ct).ConfigureAwait(false);
        byte[] purpose = [.. SHA256.HashData(KeyText.Bytes(map)), .. SHA256.HashData(KeyText.Bytes(partialReader))];
        return HKDF.DeriveKey(HashAlgorithmName.SHA256, secret.ToArray(), KeyBytes, info: purpose);
    }

    /// <summary>Stores a new secret unless another caller came first, and returns the one that counts.</summary>
    private static async Task<ReadOnlyMemory<byte>> CreateAsync(ILoomStore store, CancellationToken ct)
    {
        // As a JSON string, it does not disturb a program that lists all keys as text.
        byte[] drawn = KeyText.Bytes($"\"{RandomNumberGenerator.GetHexString(2 * KeyBytes)}\"");
        Transaction create = new([Missing(SecretKey)], [new PutOperation(SecretKey, drawn)], []);
        try
        {
            if ((await store.TransactAsync(create, null, ct).ConfigureAwait(false)).Succeeded)
            {
                return drawn;
            }
        }
        catch (LoomException unknown) when (unknown.Outcome == WriteOutcome.Unknown)
        {
            // The caller has only read, and must not take this for a write of its own.
            throw TypedErrors.NotSent("the secret for the cursors of pages", unknown);
        }

        KeyValue? first = await store.GetAsync(SecretKey, ReadConsistency.Linearizable, ct).ConfigureAwait(false);
        return first?.Value ?? throw TypedErrors.Conflict(SecretName, 1);
    }
}
