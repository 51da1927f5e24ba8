using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Jobs;
using Loom.Store.Commands;
using Loom.Store.Mvcc;
using Loom.Store.Rules;

namespace Loom.Server.Cli.Revert;

/// <summary>Decides what happens to each key of a mistake. It changes nothing in the store.</summary>
/// <remarks>
/// Wrong transactions that share a key form a group. A group goes back in one transaction, or stays as a whole. So what
/// each transaction has kept true, such as the sum of a bank's accounts, is true at each revision of the revert.
/// </remarks>
internal sealed class RevertPlan(Mistake mistake, RevertScope scope, ILoomStore store, CancellationToken token)
{
    /// <summary>The max number of keys that a revert writes in one transaction.</summary>
    public const int MaxGroupKeys = 10_000;

    /// <summary>The max size of that transaction, which is within the default limit of a request.</summary>
    public const int MaxGroupBytes = 1 << 20;

    private readonly Dictionary<ReadOnlyMemory<byte>, RevertedMap> maps = new(KeyEquality.Instance);
    private readonly Dictionary<LeaseId, bool> leaseExists = [];
    private readonly HashSet<ReadOnlyMemory<byte>> mapsWithRecords = new(KeyEquality.Instance);

    public Mistake Mistake => mistake;

    /// <summary>All keys of the mistake, in key order.</summary>
    public TouchedKey[] Keys { get; } = [.. mistake.Keys.OrderBy(key => key.Key, ByteOrder.Instance)];

    /// <summary>The keys to write. Those of one array are written in one transaction.</summary>
    public List<TouchedKey[]> Groups { get; } = [];

    /// <summary>The rules of the tables of EF Core that the plan writes.</summary>
    public RevertedTables Tables { get; } = new(mistake, store, token);

    /// <summary>The number of keys to write, with the counters of ids.</summary>
    public long Writes { get; private set; }

    /// <summary>The queues into which jobs come back, and which are paused first.</summary>
    public SortedSet<string> Queues { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a delete is too large to come back in one transaction.</summary>
    public bool RestoresInSteps { get; private set; }

    public static bool FitsOneTransaction(IReadOnlyCollection<TouchedKey> group) =>
        group.Count == 1 || (group.Count <= MaxGroupKeys && group.Sum(key => key.RequestBytes) <= MaxGroupBytes);

    public int Count(RevertAction action) => Keys.Count(key => key.Action == action);

    /// <summary>Returns whether the key is in the plan only because a wrong transaction has also written a named key.</summary>
    public bool IsOutside(TouchedKey key) =>
        !scope.Names(key.Key) && (key.NeedsWrite || key.Action is RevertAction.WrittenLater or RevertAction.Tied);

    public async Task DecideAsync()
    {
        foreach (TouchedKey key in Keys)
        {
            if (MapKeys.PartOf(key.Key.Span, out int nameLength) == MapPart.Record)
            {
                mapsWithRecords.Add(key.Key[..nameLength]);
            }

            key.Action = await ActionForAsync(key);
        }

        foreach (IGrouping<TouchedKey, TouchedKey> group in Keys.GroupBy(key => key.FindGroup()))
        {
            AddGroup([.. group]);
        }

        await Tables.CheckAsync(Keys.Where(key => key.NeedsWrite));
        Tables.Sort(Groups);
        Writes = Keys.Count(key => key.NeedsWrite || key.Action == RevertAction.Raise);
        Queues.UnionWith(
            Keys.Where(key => key.Action is RevertAction.Restore or RevertAction.Change)
                .Select(key => RevertedJobs.QueueOf(key.Key)?.Queue)
                .OfType<string>()
        );
    }

    public Operation OperationOf(TouchedKey key) =>
        key.Action == RevertAction.Delete
            ? new DeleteOperation(KeyRange.Single(key.Key))
            : new PutOperation(key.Key, mistake.Values.Read(key.GoodValue)) { Lease = key.Good.Lease };

    /// <summary>Returns an upper bound on the bytes that the revert's writes add to the store's data.</summary>
    public async Task<long> MeasureAsync()
    {
        long bytes = 0;
        foreach (PutOperation put in Keys.Where(key => key.NeedsWrite).Select(OperationOf).OfType<PutOperation>())
        {
            bytes += SpaceCost.Of(new PutCommand(put));
            if (MapKeys.PartOf(put.Key.Span, out int nameLength) == MapPart.Record && !Backlog.HasKey(put.Key.Span))
            {
                bytes += (await MapAsync(put.Key[..nameLength])).BytesOfEntries(put);
            }
        }

        return bytes;
    }

    private void AddGroup(TouchedKey[] group)
    {
        TouchedKey[] writes = Array.FindAll(group, key => key.NeedsWrite);
        if (writes.Length == 0)
        {
            return;
        }

        // A deleted key that has its old value again needs nothing more, as after a revert that was interrupted. After a
        // put, the old value proves nothing: an account may have received 10 by mistake, and then have spent 10.
        bool isDelete = !Array.Exists(group, key => key.WasPut);
        TouchedKey[] builtOn = Array.FindAll(isDelete ? writes : group, IsBuiltOn);
        if (builtOn.Length > 0)
        {
            Array.ForEach(writes, key => key.Action = RevertAction.Tied);
            Array.ForEach(builtOn, key => key.Action = RevertAction.WrittenLater);
        }
        else if (isDelete && !FitsOneTransaction(writes))
        {
            RestoresInSteps = true;
            Groups.AddRange(writes.Chunk(1));
        }
        else
        {
            Groups.Add(writes);
        }
    }

    private bool IsBuiltOn(TouchedKey key) =>
        key.WasWrittenLater && key.Role is not (KeyRole.Claim or KeyRole.Table) && WasHarmed(key);

    /// <summary>Returns whether the wrong transactions, taken together, have had an effect on the key.</summary>
    private bool WasHarmed(TouchedKey key) => key.WasWrittenBetween || Unexpired(key.Good) != Unexpired(key.Wrong);

    private KeyState Unexpired(KeyState state) => mistake.HasExpired(state) ? default : state;

    private async ValueTask<RevertAction> ActionForAsync(TouchedKey key) =>
        key.Role switch
        {
            KeyRole.IdCounter when mistake.Counters[key].Now < mistake.Counters[key].Highest => RevertAction.Raise,
            KeyRole.IdCounter => RevertAction.None,
            _ when key.Good == key.Now => RevertAction.None,
            KeyRole.Claim => RevertAction.Claim,
            KeyRole.Table => RevertAction.Table,
            KeyRole.Mark when key.Now.Exists || key.WasWrittenLater => RevertAction.None,
            KeyRole.Fill when await IsOfIndexBuildAsync(key) => RevertAction.None,
            _ when mistake.HasExpired(key.Good) && !key.Now.Exists => RevertAction.Expired,
            _ when !WasHarmed(key) => RevertAction.None,
            _ when !Unexpired(key.Good).Exists => RevertAction.Delete,
            _ when await HasEndedAsync(key.Good.Lease) => ActionWithoutLease(key),
            _ => key.Now.Exists ? RevertAction.Change : RevertAction.Restore,
        };

    /// <summary>Decides for a key whose earlier lease has ended. If the key has another lease now, it keeps that.</summary>
    private static RevertAction ActionWithoutLease(TouchedKey key)
    {
        if (key.Now.Lease == LeaseId.None)
        {
            return RevertAction.LeaseEnded;
        }

        key.Good = key.Good with { Lease = key.Now.Lease };
        return key.Good == key.Now ? RevertAction.None : RevertAction.Change;
    }

    /// <summary>Returns whether a lease is gone for good. That of a time to live is not, because it can be granted again.</summary>
    private async ValueTask<bool> HasEndedAsync(LeaseId lease)
    {
        if (lease == LeaseId.None || LeaseIds.ExpiryOf(lease) is not null)
        {
            return false;
        }

        if (!leaseExists.TryGetValue(lease, out bool exists))
        {
            exists = (await store.Leases.GetAsync(lease, includeKeys: false, token)).Exists;
            leaseExists[lease] = exists;
        }

        return !exists;
    }

    /// <summary>
    /// Returns whether a key with the form of a fill key comes from the build of an index. That index may have been
    /// dropped since. But its map then had records, which sort before their fill keys.
    /// </summary>
    private async ValueTask<bool> IsOfIndexBuildAsync(TouchedKey key)
    {
        _ = MapKeys.PartOf(key.Key.Span, out int nameLength);
        ReadOnlyMemory<byte> map = key.Key[..nameLength];
        return key.GoodValue.Length == 0 && (mapsWithRecords.Contains(map) || (await MapAsync(map)).HasIndexes);
    }

    private async ValueTask<RevertedMap> MapAsync(ReadOnlyMemory<byte> name)
    {
        if (!maps.TryGetValue(name, out RevertedMap? map))
        {
            map = await RevertedMap.ReadAsync(new MapKeys(name), store, token);
            maps[name] = map;
        }

        return map;
    }
}
