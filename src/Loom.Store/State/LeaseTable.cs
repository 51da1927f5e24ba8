using System.Collections.Immutable;
using Loom.Raft;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.State;

/// <summary>
/// The leases and the keys that are attached to them: a value of the replicated state, changed by entries alone (T4).
/// The applier's; others read it under its lock. No call holds that lock for a time that grows with the leases or their
/// keys: <see cref="All"/> and <see cref="KeysOf"/> give what stays as it is, to be read when the lock is free again.
/// Invariant: a key is attached to a lease exactly when its newest version is alive and names that lease; so a lease
/// that ends takes its keys along, and a table can be built again from leases and records.
/// </summary>
internal sealed class LeaseTable : ILeaseKeys
{
    /// <summary>A snapshot's manifest holds all leases, and is read only up to 32 MiB; this is 13 MB of it.</summary>
    public const int MaxLeases = 500_000;

    /// <summary>
    /// Puts with a time to live get no lease from this count on. The rest is left for leases that callers grant
    /// themselves, on which the locks of etcd's clients hang.
    /// </summary>
    public const int MaxForTimeToLive = 450_000;

    /// <summary>Further places, which only Loom's locks, elections and workers can take.</summary>
    public const int ReservedLeases = 50_000;

    /// <summary>From this <see cref="UsedShare"/> on, the log and the doctor warn.</summary>
    public const double WarningShare = 0.8;

    /// <summary>
    /// Users who own leases at a time, deleted ones counted in: their names are in the manifest, too, and take up to
    /// 2.6 MB.
    /// </summary>
    public const int MaxOwners = 10_000;

    private static readonly ImmutableSortedSet<ReadOnlyMemory<byte>> NoKeys = ImmutableSortedSet.Create<
        ReadOnlyMemory<byte>
    >(ByteOrder.Instance);

    private readonly Dictionary<long, KeptLease> leases = [];
    private readonly LeasesByExpiry byExpiry = new();
    private readonly Dictionary<ReadOnlyMemory<byte>, KeptLease> byKey = new(KeyEquality.Instance);
    private readonly Dictionary<string, Owner> owners = new(StringComparer.Ordinal);
    private readonly LeasePool ordinary = new();
    private readonly LeasePool reserve = new();

    public int Count => leases.Count;

    /// <summary>How many of the leases end with their keys.</summary>
    public int EndingWithKeys { get; private set; }

    /// <summary>
    /// How near the first refusal is: at 1, puts with a time to live get no lease, at least those of the user who has the
    /// most leases.
    /// </summary>
    public double UsedShare => (double)(ordinary.Count + ordinary.MostOfOneOwner) / MaxForTimeToLive;

    /// <summary>How many keys are attached to any lease.</summary>
    public int Keys => byKey.Count;

    /// <summary>When the next one is due, in cluster time; long.MaxValue: there is none.</summary>
    public long NextExpiry => byExpiry.NextExpiry;

    /// <summary>A state that was loaded: its leases, and the lease of each live key that has one.</summary>
    /// <exception cref="RaftException">Corruption: they do not belong together.</exception>
    public static LeaseTable Load(AllLeases leases, List<(ReadOnlyMemory<byte> Key, long Lease)> attached)
    {
        LeaseTable table = new();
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

    /// <summary>All leases as they are now. Later changes are not in it.</summary>
    public AllLeases All() => byExpiry.All();

    /// <summary>The keys that a lease has now, in key order. Later changes are not in it.</summary>
    public ImmutableSortedSet<ReadOnlyMemory<byte>> KeysOf(long id) =>
        leases.TryGetValue(id, out KeptLease? lease) ? lease.Keys.ToImmutable() : NoKeys;

    /// <summary>How many keys a lease has now.</summary>
    public int KeyCountOf(long id) => leases.TryGetValue(id, out KeptLease? lease) ? lease.Keys.Count : 0;

    /// <summary>Whether there is a place for one more lease of this owner. A reserved one is looked for in the reserve alone.</summary>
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

    /// <summary>The lease of a key, or 0.</summary>
    public long LeaseOf(ReadOnlySpan<byte> key) =>
        byKey.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(key, out KeptLease? lease) ? lease.Lease.Id : 0;

    /// <summary>A lease is granted, or renewed.</summary>
    public void Set(in Lease lease)
    {
        if (!leases.TryGetValue(lease.Id, out KeptLease? kept))
        {
            leases.Add(lease.Id, kept = new KeptLease { Owner = OwnerOf(lease) });
            AddToCounts(lease, 1);
        }
        else
        {
            byExpiry.Remove(kept.Lease);
        }

        // One string for all leases of an owner.
        kept.Lease = lease with { Owner = kept.Owner?.Name };
        byExpiry.Add(kept.Lease);
    }

    /// <summary>A lease ends. Its keys were deleted before, by the same entry.</summary>
    public void End(long id)
    {
        if (leases.Remove(id, out KeptLease? lease))
        {
            byExpiry.Remove(lease.Lease);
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

    /// <summary>A version of a key is written that names this lease; 0: none, or the key is deleted.</summary>
    public void Write(ReadOnlyMemory<byte> key, long id)
    {
        if (byKey.TryGetValue(key, out KeptLease? old))
        {
            if (old.Lease.Id == id)
            {
                return;
            }

            byKey.Remove(key);
            old.Change().Remove(key);
        }

        if (id != 0)
        {
            // A copy: the key is a part of an entry, which it would keep in memory as a whole.
            Attach(key.ToArray(), id);
        }
    }

    /// <summary>
    /// As <see cref="Write"/>, for a record of an import. History names leases that have ended since. So a lease that
    /// is not granted yet is here, without an end, exactly while it has keys.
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
    /// Leases whose time is over, the one due longest first: no more than so many, and with no more keys than so many
    /// together; at least one.
    /// </summary>
    public List<long> Due(long clusterTime, int maxLeases, int maxKeys)
    {
        List<long> due = [];
        long keys = 0;
        foreach (Lease lease in byExpiry.Now)
        {
            keys += leases[lease.Id].Keys.Count;
            if (!lease.IsDue(clusterTime) || due.Count == maxLeases || (keys > maxKeys && due.Count > 0))
            {
                break;
            }

            due.Add(lease.Id);
        }

        return due;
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
    }

    private sealed class KeptLease
    {
        private byte changes;

        public Lease Lease { get; set; }

        public ImmutableSortedSet<ReadOnlyMemory<byte>>.Builder Keys { get; } = NoKeys.ToBuilder();

        public Owner? Owner { get; init; }

        /// <summary>The set changes in place. A reader's copy visits each node that is new since the last one, so those stay few.</summary>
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
