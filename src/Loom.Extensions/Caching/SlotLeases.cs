using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Numerics;
using System.Security.Cryptography;
using System.Text;
using static Loom.LowLevel.Conditions;

namespace Loom.Extensions.Caching;

/// <summary>
/// Provides the leases that delete expired cache entries. Entries that expire at about the same time share a lease
/// (decision 0038).
/// </summary>
/// <remarks>
/// <para>A put with a TTL would not do: it takes a new lease for every thousand puts, and a busy cache would use up the
/// cluster's leases.</para>
/// <para>So the expiry of an entry is rounded up to the end of a time <i>slot</i>. A slot is a power of two seconds
/// wide, and at most an eighth of the lifetime, but at least 2 s. At most 500 slots therefore lie in the future. A
/// lease's id is a hash of its slot and of a secret that is stored under the cache's prefix. So all servers use the
/// same leases, even after a restart, and a user who may not read the cache cannot take their ids first.</para>
/// <para>One entry of the log deletes all keys of a lease, and other writes wait meanwhile. Therefore a busy slot
/// spreads its keys over several leases.</para>
/// </remarks>
internal sealed class SlotLeases(ILoomStore store, string prefix)
{
    private const int KeysPerTurn = 1000;
    private const int LeasesPerSlot = 128;
    private const int ShortestSlotSeconds = 2;
    private const int SecretBytes = 16;

    // An entry that lives longer gets no lease.
    private const long LongestSeconds = 100L * 365 * 24 * 3600;

    private readonly Lock gate = new();
    private readonly Dictionary<long, Slot> slots = [];
    private volatile byte[]? secret;

    /// <summary>
    /// Returns the id of a lease that deletes a cache entry no earlier than its expiry, and grants the lease if needed.
    /// Returns 0 for an entry that lives for more than 100 years.
    /// </summary>
    /// <param name="end">The moment at which the entry expires, in ticks.</param>
    /// <param name="now">The current time, in ticks.</param>
    /// <param name="cancellationToken">Stops the waiting, but not the grant, which other callers may need.</param>
    public Task<long> TakeAsync(long end, long now, CancellationToken cancellationToken)
    {
        long lifetime = (end - now) / TimeSpan.TicksPerSecond;
        if (lifetime > LongestSeconds)
        {
            return Task.FromResult(0L);
        }

        long width = TimeSpan.TicksPerSecond << BitOperations.Log2((ulong)Math.Max(ShortestSlotSeconds, lifetime / 8));
        long slotEnd = (end + width - 1) / width * width;
        lock (gate)
        {
            Slot slot = SlotOf(slotEnd, now);
            if (slot.Lease is null or { IsFaulted: true } || slot.Keys % KeysPerTurn == 0)
            {
                long turn = slot.Keys / KeysPerTurn % LeasesPerSlot;
                slot.Lease = GrantAsync(slotEnd, turn, TimeSpan.FromTicks(slotEnd - now));
            }

            slot.Keys++;
            return slot.Lease.WaitAsync(cancellationToken);
        }
    }

    /// <summary>
    /// Forgets a lease that the store no longer has, so that it is granted again for the next cache entry that expires
    /// at about the same time.
    /// </summary>
    [SuppressMessage("ApiDesign", "RS0030", Justification = "It reads only the result of a task that has completed.")]
    public void Forget(long lease)
    {
        lock (gate)
        {
            foreach (Slot slot in slots.Values)
            {
                if (slot.Lease is { IsCompletedSuccessfully: true } granted && granted.Result == lease)
                {
                    slot.Lease = null;
                }
            }
        }
    }

    private Slot SlotOf(long slotEnd, long now)
    {
        if (!slots.TryGetValue(slotEnd, out Slot? slot))
        {
            foreach (long past in slots.Keys.Where(end => end <= now).ToArray())
            {
                slots.Remove(past);
            }

            slots[slotEnd] = slot = new Slot();
        }

        return slot;
    }

    private static long IdOf(byte[] key, long slotEnd, long turn)
    {
        byte[] hash = HMACSHA256.HashData(
            key,
            Encoding.UTF8.GetBytes(FormattableString.Invariant($"{slotEnd} {turn}"))
        );
        return Math.Max(1, BinaryPrimitives.ReadInt64LittleEndian(hash) & long.MaxValue);
    }

    /// <summary>Returns the cache's secret, and stores a new one if there is none yet.</summary>
    private async Task<byte[]> ReadSecretAsync()
    {
        // No text has the byte 0xFF, so this key is no entry's.
        byte[] key = [.. Encoding.UTF8.GetBytes(prefix), 0xFF, .. "leases"u8];
        byte[] drawn = RandomNumberGenerator.GetBytes(SecretBytes);
        Transaction create = new([Missing(key)], [new PutOperation(key, drawn)], []);
        await store.TransactAsync(create, null, CancellationToken.None).ConfigureAwait(false);
        KeyValue? stored = await store
            .GetAsync(key, ReadConsistency.Linearizable, CancellationToken.None)
            .ConfigureAwait(false);

        // If the cache was emptied just now, this server merely has leases of its own.
        return stored?.Value.ToArray() ?? drawn;
    }

    private async Task<long> GrantAsync(long slotEnd, long turn, TimeSpan timeToLive)
    {
        secret ??= await ReadSecretAsync().ConfigureAwait(false);
        long id = IdOf(secret, slotEnd, turn);
        try
        {
            await store.Leases.GrantAsync(timeToLive, new LeaseId(id)).ConfigureAwait(false);
        }
        catch (LoomException exception) when (exception.Code == LoomErrorCode.LeaseExists)
        {
            // Another server, or this one earlier, has already granted the lease for the same slot.
        }

        return id;
    }

    private sealed class Slot
    {
        /// <summary>
        /// How many cache entries this server has set that expire within this slot of time, and so share its leases.
        /// </summary>
        public long Keys { get; set; }

        public Task<long>? Lease { get; set; }
    }
}
