using System.Collections.Immutable;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// The leases, and the keys that are attached to them. It is part of the replicated state, so only entries change it
/// (rule T4).
/// </summary>
/// <remarks>
/// <para>The applier writes the table, and other threads read it under the applier's lock. No call holds that lock for
/// a time that grows with the leases or their keys: <see cref="All"/> and <see cref="KeysOf"/> return immutable copies,
/// to be read after the lock is released.</para>
/// <para>Invariant: a key is attached to a lease exactly when its newest version is live and names that lease. So a
/// lease that ends takes its keys along, and the table can be rebuilt from the leases and the records.</para>
/// </remarks>
internal sealed class LeaseTable : ILeaseKeys
{
    /// <summary>
    /// The max number of ordinary leases. A snapshot's manifest holds all leases in one piece, and this many take
    /// 13 MB of it.
    /// </summary>
    public const int MaxLeases = 500_000;

    /// <summary>
    /// The number of leases in the cluster from which puts with a TTL get no new lease. The rest is left for leases
    /// that callers grant themselves, on which the locks of etcd's clients depend.
    /// </summary>
    public const int MaxForTimeToLive = 450_000;

    /// <summary>The number of additional leases that only Loom's locks, elections and workers can get.</summary>
    public const int ReservedLeases = 50_000;

    /// <summary>From this <see cref="UsedShare"/> on, the log and the doctor warn.</summary>
    public const double WarningShare = 0.8;

    /// <summary>
    /// The max number of users who own leases at a time, including deleted users. Their names are in the manifest too,
    /// and take up to 2.6 MB.
    /// </summary>
    public const int MaxOwners = 10_000;

    // The memory of one lease, and of one attached key beside its bytes: objects, nodes of trees, and the entry of a
    // dictionary that has just doubled.
    private const int LeaseBytes = 256;
    private const int DeadlineBytes = 64;
    private const int AttachedKeyBytes = 192;

    private static readonly ImmutableSortedSet<ReadOnlyMemory<byte>> NoKeys = ImmutableSortedSet.Create<
        ReadOnlyMemory<byte>
    >(ByteOrder.Instance);

    private readonly Dictionary<long, KeptLease> leases = [];
    private readonly LeasesByExpiry byExpiry = new();
    private readonly SortedSet<(long Deadline, long Id)> byDeadline = [];
    private readonly Dictionary<ReadOnlyMemory<byte>, KeptLease> byKey = new(KeyEquality.Instance);
    private readonly Dictionary<string, Owner> owners = new(StringComparer.Ordinal);
    private readonly LeasePool ordinary = new();
    private readonly LeasePool reserve = new();
    private long keyBytes;

    public int Count => leases.Count;

    /// <summary>How many of the leases end with their keys.</summary>
    public int EndingWithKeys { get; private set; }

    /// <summary>
    /// How full the table is. At 1, puts with a TTL start to be refused a lease, first those of the user who has the
    /// most leases.
    /// </summary>
    public double UsedShare => (double)(ordinary.Count + ordinary.MostOfOneOwner) / MaxForTimeToLive;

    /// <summary>How many keys are attached to any lease.</summary>
    public int Keys => byKey.Count;

    /// <summary>The memory of this table, which has its own copy of each attached key.</summary>
    public long MemoryBytes =>
        ((long)Count * LeaseBytes)
        + ((long)byDeadline.Count * DeadlineBytes)
        + ((long)Keys * AttachedKeyBytes)
        + keyBytes;

    /// <summary>The cluster time at which the next lease is due, or long.MaxValue if there is none.</summary>
    public long NextExpiry => byExpiry.NextExpiry;

    /// <summary>The earliest <see cref="Lease.Deadline"/>, or long.MaxValue if no lease has one.</summary>
    public long NextDeadline => byDeadline.Count > 0 ? byDeadline.Min.Deadline : long.MaxValue;

    /// <summary>
    /// Builds the table of a loaded state from its leases, and from the lease of each live key that has one.
    /// </summary>
    /// <exception cref="RaftException">Corruption, if the leases and the keys do not match.</exception>
    public static LeaseTable Load(AllLeases leases, List<(ReadOnlyMemory<byte> Key, long Lease)> attached)
    {
        LeaseTable table = new();
        table.byKey.EnsureCapacity(attached.Count);
        foreach (Lease lease in leases.InOrder)
        {
            if (table.leases.ContainsKey(lease.Id))
            {
                throw AllLeases.Damaged($"lease {lease.Id:x} is in it twice");
            }

            table.Set(lease);
        }

        foreach ((ReadOnlyMemory<byte> key, long lease) in attached)
        {
            if (!table.leases.ContainsKey(lease))
            {
                throw AllLeases.Damaged($"a key of {key.Length} bytes has lease {lease:x}, which is not in it");
            }

            table.Attach(key, lease);
        }

        return table;
    }

    public bool TryFind(long id, out Lease lease)
    {
        bool found = leases.TryGetValue(id, out KeptLease? kept);
        lease = found ? kept!.Lease : default;
        return found;
    }

    /// <summary>Finds a lease that can be renewed and can get keys, because its end has not begun.</summary>
    public bool TryFindUsable(long id, out Lease lease) => TryFind(id, out lease) && !lease.IsEnding;

    /// <summary>Returns a copy of all leases, which later changes do not affect.</summary>
    public AllLeases All() => byExpiry.All();

    /// <summary>Returns a copy of a lease's keys in key order, which later changes do not affect.</summary>
    public ImmutableSortedSet<ReadOnlyMemory<byte>> KeysOf(long id) =>
        leases.TryGetValue(id, out KeptLease? lease) ? lease.Keys.ToImmutable() : NoKeys;

    /// <summary>Returns how many keys a lease has now.</summary>
    public int KeyCountOf(long id) => leases.TryGetValue(id, out KeptLease? lease) ? lease.Keys.Count : 0;

    /// <summary>
    /// Returns whether there is room for one more lease of this owner. For a reserved lease, only the reserve counts.
    /// </summary>
    public bool HasRoom(string? owner, LeaseTraits traits = LeaseTraits.None)
    {
        if (owner is not null && owners.Count >= MaxOwners && !owners.ContainsKey(owner))
        {
            return false;
        }

        return (traits & LeaseTraits.Reserved) != 0
            ? reserve.HasRoom(owner, ReservedLeases)
            : ordinary.HasRoom(owner, traits == LeaseTraits.EndsWithKeys ? MaxForTimeToLive : MaxLeases);
    }

    public bool MayUse(long lease, string user, PermissionRanges ranges) =>
        !leases.TryGetValue(lease, out KeptLease? found)
        || (
            found.Keys.Count > 0
                ? ranges.MayWriteAll(found.Keys.ToImmutable())
                : found.Owner is not { } owner || owner.Name == user
        );

    public bool MayReadKeys(long lease, PermissionRanges ranges) => ranges.MayReadAll(KeysOf(lease));

    /// <summary>Returns the id of a key's lease, or 0 if it has none.</summary>
    public long LeaseOf(ReadOnlySpan<byte> key) =>
        byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out KeptLease? lease) ? lease.Lease.Id : 0;

    /// <summary>Adds a lease that was granted, or updates one that was renewed.</summary>
    public void Set(in Lease lease)
    {
        if (!leases.TryGetValue(lease.Id, out KeptLease? kept))
        {
            leases.Add(lease.Id, kept = new KeptLease { Owner = OwnerOf(lease) });
            AddToCounts(lease, 1);
        }
        else
        {
            Unlist(kept.Lease);
        }

        // All leases of an owner share one string.
        kept.Lease = lease with { Owner = kept.Owner?.Name };
        byExpiry.Add(kept.Lease);
        if (lease.Deadline != 0)
        {
            byDeadline.Add((lease.Deadline, lease.Id));
        }
    }

    /// <summary>Removes a lease. The same entry must have deleted its keys before.</summary>
    public void End(long id)
    {
        if (leases.Remove(id, out KeptLease? lease))
        {
            Unlist(lease.Lease);
            AddToCounts(lease.Lease, -1);
            if (lease.Owner is { } owner && --owner.Leases == 0)
            {
                owners.Remove(owner.Name);
            }

            if (lease.Keys.Count > 0)
            {
                throw new InvalidOperationException($"lease {id:x} ends with {lease.Keys.Count} keys that live on");
            }
        }
    }

    /// <summary>
    /// Moves a key to the lease that its new version names. The id is 0 if the version has no lease, or the key is
    /// deleted.
    /// </summary>
    public void Write(ReadOnlyMemory<byte> key, long id)
    {
        if (byKey.TryGetValue(key, out KeptLease? old))
        {
            if (old.Lease.Id == id)
            {
                return;
            }

            byKey.Remove(key);
            keyBytes -= key.Length;
            old.Change().Remove(key);
        }

        if (id != 0)
        {
            // Copy the key, because it is a slice of a log entry and would keep all of that in memory.
            Attach(key.ToArray(), id);
        }
    }

    /// <summary>
    /// Does the same as <see cref="Write"/> for an imported record. The history may name leases that have ended since.
    /// So a lease that is not granted yet gets a placeholder that never expires, for exactly as long as it has keys.
    /// </summary>
    public void WriteImported(ReadOnlyMemory<byte> key, long id)
    {
        if (id != 0 && !leases.ContainsKey(id))
        {
            Set(new Lease(id, Lease.MaxSeconds, long.MaxValue));
        }

        KeptLease? old = byKey.Count == 0 ? null : byKey.GetValueOrDefault(key);
        Write(key, id);
        if (old is { Keys.Count: 0, Lease.Expiry: long.MaxValue })
        {
            End(old.Lease.Id);
        }
    }

    /// <summary>
    /// Returns the ids of leases that are due, the most overdue first, within both limits. If any is due it returns at
    /// least one, however many keys that has.
    /// </summary>
    public List<long> Due(long clusterTime, int maxLeases, int maxKeys) =>
        [
            .. Within(byExpiry.Now.TakeWhile(lease => lease.IsDue(clusterTime)), maxLeases, maxKeys)
                .Select(lease => lease.Id),
        ];

    /// <summary>Returns the leases whose deadline has passed at this date, within the limits of <see cref="Due"/>.</summary>
    public List<Lease> PastDeadline(long date, int maxLeases, int maxKeys) =>
        Within(
            byDeadline.TakeWhile(one => one.Deadline <= date).Select(one => leases[one.Id].Lease),
            maxLeases,
            maxKeys
        );

    private List<Lease> Within(IEnumerable<Lease> candidates, int maxLeases, int maxKeys)
    {
        List<Lease> taken = [];
        long keys = 0;
        foreach (Lease lease in candidates)
        {
            keys += leases[lease.Id].Keys.Count;
            if (taken.Count == maxLeases || (keys > maxKeys && taken.Count > 0))
            {
                break;
            }

            taken.Add(lease);
        }

        return taken;
    }

    private void Unlist(in Lease lease)
    {
        byExpiry.Remove(lease);
        if (lease.Deadline != 0)
        {
            byDeadline.Remove((lease.Deadline, lease.Id));
        }
    }

    private void AddToCounts(in Lease lease, int change)
    {
        (lease.IsReserved ? reserve : ordinary).Add(lease.Owner, change);
        EndingWithKeys += lease.EndsWithKeys ? change : 0;
    }

    private Owner? OwnerOf(in Lease lease)
    {
        if (lease.Owner is not { } name)
        {
            return null;
        }

        if (!owners.TryGetValue(name, out Owner? owner))
        {
            owners.Add(name, owner = new Owner(name));
        }

        owner.Leases++;
        return owner;
    }

    private void Attach(ReadOnlyMemory<byte> key, long id)
    {
        KeptLease lease = leases[id];
        lease.Change().Add(key);
        byKey.Add(key, lease);
        keyBytes += key.Length;
    }

    private sealed class KeptLease
    {
        private byte changes;

        public Lease Lease { get; set; }

        public ImmutableSortedSet<ReadOnlyMemory<byte>>.Builder Keys { get; } = NoKeys.ToBuilder();

        public Owner? Owner { get; init; }

        /// <summary>
        /// Returns this lease's set of keys, so that the caller can change it in place. A reader's copy must visit each
        /// node of the set that is new since the last copy, so every 256th change makes a copy, to keep those few.
        /// </summary>
        public ImmutableSortedSet<ReadOnlyMemory<byte>>.Builder Change()
        {
            _ = unchecked(++changes) == 0 ? Keys.ToImmutable() : null;
            return Keys;
        }
    }

    private sealed class Owner(string name)
    {
        public string Name => name;

        public int Leases { get; set; }
    }
}
