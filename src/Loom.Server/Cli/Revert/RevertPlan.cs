using System.Buffers.Text;
using Loom.Server.Cli.Shell;
using Loom.Store.Model;
using Loom.Store.Mvcc;

namespace Loom.Server.Cli.Revert;

/// <summary>What a revert does with a key that differs.</summary>
internal enum RevertAction
{
    Restore,
    Change,
    Delete,

    /// <summary>
    /// The key is not reverted, because it was written again after the mistake that the revert undoes, and that write
    /// may be right.
    /// </summary>
    KeepWrittenLater,

    /// <summary>
    /// The key stays, because it has or had a lease. Bringing back a session or a lock, or deleting one that is held,
    /// would harm its holder.
    /// </summary>
    KeepExpiring,

    /// <summary>
    /// The key is not reverted, because it belongs to jobs or subscriptions. What those have done outside the store
    /// cannot be reverted.
    /// </summary>
    KeepLoomsOwn,

    /// <summary>
    /// The key is not reverted, because its value is a number that would go down, and the operator has said that it may
    /// be a counter of ids.
    /// </summary>
    KeepNumber,
}

/// <summary>Finds the writes that bring a range back to an earlier state. It changes nothing.</summary>
internal sealed class RevertPlan(StoreAt good, StoreAt bad, StoreAt now) : IDisposable
{
    private const int MaxExamples = 10;

    private readonly Dictionary<string, RevertedMap> maps = [];
    private readonly HashSet<ReadOnlyMemory<byte>> mapsWithRecords = new(KeyEquality.Instance);

    public WriteSpool Writes { get; } = new();

    public Dictionary<RevertAction, long> Counts { get; } =
        Enum.GetValues<RevertAction>().ToDictionary(one => one, _ => 0L);

    /// <summary>
    /// The first few keys for each kind of thing that the revert does with a key, to show to the operator.
    /// </summary>
    public List<(RevertAction Action, string Key)> Examples { get; } = [];

    /// <summary>
    /// The first key that holds a number which the revert may lower, or null if there is none. Such a number may be a
    /// counter of ids.
    /// </summary>
    public string? LoweredNumber { get; private set; }

    /// <summary>
    /// Whether the revert leaves keys alone that hold a number which it would lower (<c>--numbers keep</c>).
    /// </summary>
    public bool KeepsNumbers { get; init; }

    /// <summary>
    /// Whether the reverted range has any key before the mistake, at its end, or now. It has none if the operator has
    /// mistyped a name.
    /// </summary>
    public bool HasSeenKeys { get; private set; }

    public async Task AddAsync(KeyRange range)
    {
        await foreach (KeyStates key in KeyStates.ReadAsync(range, good, bad, now))
        {
            HasSeenKeys = true;
            MapPart part = MapKeys.PartOf(key.Key.Span, out int nameLength);
            ReadOnlyMemory<byte> name = key.Key[..nameLength];
            bool isRecord = part == MapPart.Record && !Backlog.HasKey(key.Key.Span);
            if (isRecord && !mapsWithRecords.Contains(name))
            {
                mapsWithRecords.Add(name.ToArray());
            }

            if (key.Differs && !IsNewVersionMark(key) && !(part == MapPart.Fill && await IsFillKeyAsync(key, name)))
            {
                await AddAsync(key, isRecord ? await MapAsync(name) : null);
            }
        }
    }

    public void Dispose() => Writes.Dispose();

    /// <summary>
    /// Returns whether the revert would delete the key <c>.version</c>. That key marks that its map has records of later
    /// versions, and must outlive every such record.
    /// </summary>
    private static bool IsNewVersionMark(KeyStates key) => key.Good is null && key.Key.Span.EndsWith("/.version"u8);

    /// <summary>
    /// Returns whether a key with the shape of a fill key comes from the build of an index, and so is not reverted. That
    /// index may have been dropped since. But its map then had records, which sort before their fill keys.
    /// </summary>
    private async ValueTask<bool> IsFillKeyAsync(KeyStates key, ReadOnlyMemory<byte> map) =>
        (key.Good ?? key.Now) is null or { Value.IsEmpty: true }
        && (mapsWithRecords.Contains(map) || await MapAsync(map) is not null);

    private static RevertAction ActionFor(KeyStates key)
    {
        bool expires = KeyStates.Expires(key.Good) || KeyStates.Expires(key.Now);
        return key switch
        {
            _ when Backlog.HasKey(key.Key.Span) => RevertAction.KeepLoomsOwn,
            { WasWrittenLater: true } => RevertAction.KeepWrittenLater,
            { Good: not null, Now: not null } => RevertAction.Change,
            _ when expires => RevertAction.KeepExpiring,
            { Good: null } => RevertAction.Delete,
            _ => RevertAction.Restore,
        };
    }

    private static long? NumberIn(KeyValue? pair) =>
        pair is not null
        && Utf8Parser.TryParse(pair.Value.Span, out long number, out int length)
        && length == pair.Value.Length
            ? number
            : null;

    /// <summary>
    /// Returns whether reverting the key may lower the number that it holds. A key that is deleted now may have had a
    /// higher number before its delete, unless that one delete is all that the revert undoes.
    /// </summary>
    private bool MayLowerNumber(KeyStates key) =>
        key.Now is null
            ? NumberIn(key.Good) is not null && (good.Store != now.Store || bad.Revision > good.Revision + 1)
            : (key.Good is null ? 0 : NumberIn(key.Good)) < NumberIn(key.Now);

    /// <summary>
    /// Returns the lease that the reverted key gets, so that it expires if and only if it did before. That is its
    /// current lease if it has one, and otherwise its old one. Returns null if it needs the old lease, and that has
    /// ended.
    /// </summary>
    private async Task<LeaseId?> LeaseForAsync(KeyStates key)
    {
        if (!KeyStates.Expires(key.Good))
        {
            return LeaseId.None;
        }

        if (KeyStates.Expires(key.Now))
        {
            return key.Now!.Lease;
        }

        LeaseState old = await now.Store.Leases.GetAsync(key.Good!.Lease, includeKeys: false, now.Token);
        return old.Exists ? key.Good.Lease : null;
    }

    private async Task AddAsync(KeyStates key, RevertedMap? map)
    {
        RevertAction action = ActionFor(key);
        LeaseId? lease = action == RevertAction.Change ? await LeaseForAsync(key) : LeaseId.None;
        action = lease is null ? RevertAction.KeepExpiring : action;
        bool lowersNumber = map is null && action <= RevertAction.Delete && MayLowerNumber(key);
        action = lowersNumber && KeepsNumbers ? RevertAction.KeepNumber : action;
        if (++Counts[action] <= MaxExamples)
        {
            Examples.Add((action, DataWriter.Printable(key.Key)));
        }

        if (action is not (RevertAction.Restore or RevertAction.Change or RevertAction.Delete))
        {
            return;
        }

        if (lowersNumber)
        {
            LoweredNumber ??= DataWriter.Printable(key.Key);
        }

        RevertWrite write = new(key.Key, key.Now?.ModRevision.Number ?? 0, key.Good?.Value) { Lease = lease!.Value };
        Writes.Add(write, map);
    }

    /// <summary>
    /// Returns the indexes of the map with this name, or null if it has none. Its records are then reverted like any
    /// other keys.
    /// </summary>
    private async ValueTask<RevertedMap?> MapAsync(ReadOnlyMemory<byte> name)
    {
        string id = Convert.ToHexString(name.Span);
        if (!maps.TryGetValue(id, out RevertedMap? map))
        {
            map = await RevertedMap.ReadAsync(new MapKeys(name), now);
            maps[id] = map;
        }

        return map.HasIndexes ? map : null;
    }
}
