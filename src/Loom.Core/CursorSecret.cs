using System.Security.Cryptography;
using System.Text;
using static Loom.LowLevel.Conditions;

namespace Loom;

/// <summary>The secret of a cluster from which all keys that encrypt the cursors of pages derive.</summary>
/// <remarks>
/// The secret is an ordinary key, so each replica and each backup has it. A caller needs no rights to it, because a replica
/// reads or creates it on the caller's behalf, and hands out only the key of one map. A user who may not read the whole map
/// gets a key of its own, and so cannot read the cursors of others.
/// </remarks>
internal static class CursorSecret
{
    public const string Name = "loom/cursor-secret";
    public const int KeyBytes = 32;

    private static readonly byte[] Key = Encoding.UTF8.GetBytes(Name);

    /// <summary>Derives a key from the secret, and creates that first if the cluster has none.</summary>
    /// <param name="store">A store with the right to read and write the secret.</param>
    /// <param name="map">The name of the map.</param>
    /// <param name="partialReader">The name of a user who may not read the whole map, or the empty name.</param>
    /// <param name="ct">Stops the waiting.</param>
    public static async ValueTask<byte[]> DeriveKeyAsync(
        ILoomStore store,
        string map,
        string partialReader,
        CancellationToken ct
    )
    {
        KeyValue? stored = await store.GetAsync(Key, ReadConsistency.Local, ct).ConfigureAwait(false);
        ReadOnlyMemory<byte> secret = stored?.Value ?? await CreateAsync(store, ct).ConfigureAwait(false);
        byte[] purpose =
        [
            .. SHA256.HashData(Encoding.UTF8.GetBytes(map)),
            .. SHA256.HashData(Encoding.UTF8.GetBytes(partialReader)),
        ];
        return HKDF.DeriveKey(HashAlgorithmName.SHA256, secret.ToArray(), KeyBytes, info: purpose);
    }

    /// <summary>Stores a new secret unless another caller came first, and returns the one that counts.</summary>
    private static async Task<ReadOnlyMemory<byte>> CreateAsync(ILoomStore store, CancellationToken ct)
    {
        // As a JSON string, it does not disturb a program that lists all keys as text.
        byte[] drawn = Encoding.UTF8.GetBytes($"\"{RandomNumberGenerator.GetHexString(2 * KeyBytes)}\"");
        Transaction create = new([Missing(Key)], [new PutOperation(Key, drawn)], []);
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
            throw new LoomException(
                unknown.Code,
                "The cluster did not confirm the secret for the cursors of pages. No record was changed. Try again.",
                WriteOutcome.NotApplied,
                unknown
            );
        }

        KeyValue? first = await store.GetAsync(Key, ReadConsistency.Linearizable, ct).ConfigureAwait(false);
        return first?.Value
            ?? throw new LoomException(
                LoomErrorCode.Conflict,
                $"Another writer has just deleted {Name}. No record was changed. Try again."
            );
    }
}
