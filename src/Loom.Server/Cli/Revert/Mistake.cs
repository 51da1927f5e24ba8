using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Jobs;
using Loom.Server.Cli.Data;
using Loom.Store.Mvcc;

namespace Loom.Server.Cli.Revert;

/// <summary>
/// Reads the transactions since the last good state. It finds the keys that the wrong ones have written, which of those
/// keys belong together, and which were written again.
/// </summary>
internal sealed class Mistake(RevertScope scope, ILoomStore store, CancellationToken token) : IDisposable
{
    private const int ReadsAtOnce = 256;
    private const int MaxReadBytes = 8 << 20;

    /// <summary>About how much memory one key takes here and in the plan, besides its name.</summary>
    private const int BytesPerKey = 400;

    private readonly Dictionary<ReadOnlyMemory<byte>, TouchedKey> keys = new(KeyEquality.Instance);
    private readonly List<(TouchedKey Key, Revision At)> unread = [];
    private readonly DateTimeOffset date = store.Time.GetUtcNow();
    private long freeBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 2;

    public IReadOnlyCollection<TouchedKey> Keys => keys.Values;

    public ValueSpool Values { get; } = new();

    /// <summary>The counters of ids among the keys.</summary>
    public Dictionary<TouchedKey, IdCounter> Counters { get; } = [];

    /// <summary>The last revision of the mistake.</summary>
    public long EndRevision { get; private set; }

    /// <summary>How many transactions are undone only because they have built on wrong ones.</summary>
    public long LaterTransactions { get; private set; }

    public async Task ReadAsync(IChangeSource source, Moment end)
    {
        KeyRange wide = scope.Outside == RevertChoice.Keep ? scope.Cover : KeyRange.All;
        await foreach (PastChange[] transaction in source.ReadAsync(wide, end))
        {
            await AddAsync(transaction, IsWrong(transaction));
        }

        EndRevision = source.Revision;
        await ReadGoodStatesAsync();

        // The rest may be days of all writes of the cluster, so we ask only for the keys that can matter.
        bool needsWide = scope.Later == RevertChoice.Revert || Keys.Any(key => !scope.Names(key.Key));
        await foreach (PastChange[] transaction in source.ReadAsync(needsWide ? wide : scope.Cover, default))
        {
            await AddAsync(transaction, isWrong: false);
        }

        await ReadGoodStatesAsync();
    }

    public bool HasExpired(KeyState state) => LeaseIds.ExpiryOf(state.Lease) <= date;

    public void Dispose() => Values.Dispose();

    private bool IsWrong(PastChange[] transaction)
    {
        PastChange[] named = Array.FindAll(transaction, change => scope.Names(change.Key));
        return named.Length > 0 && (!scope.OnlyDeletes || Array.TrueForAll(named, change => change.After is null));
    }

    /// <summary>Returns whether a change writes a key after a wrong transaction. An expiry is no such write.</summary>
    private bool BuildsOnMistake(PastChange change) =>
        keys.TryGetValue(change.Key, out TouchedKey? key)
        && key.Role is KeyRole.Data
        && !(change.After is null && HasExpired(key.Now));

    private async ValueTask AddAsync(PastChange[] transaction, bool isWrong)
    {
        if (isWrong)
        {
            await AddWrongAsync(transaction);
        }
        else if (scope.Later == RevertChoice.Revert && Array.Exists(transaction, BuildsOnMistake))
        {
            LaterTransactions++;
            await AddWrongAsync(transaction);
        }
        else
        {
            Array.ForEach(transaction, AddRight);
        }
    }

    private void AddRight(PastChange change)
    {
        if (keys.TryGetValue(change.Key, out TouchedKey? key))
        {
            key.WasWrittenLater |= change.After is not null || !HasExpired(key.Now);
            SetNow(key, change.After);
        }
    }

    private async ValueTask AddWrongAsync(PastChange[] transaction)
    {
        TouchedKey? first = null;
        foreach (PastChange change in transaction)
        {
            KeyRole role = KeyRoles.Of(change.Key, change.After);
            if (!scope.Names(change.Key) && (role != KeyRole.Data || scope.Outside == RevertChoice.Keep))
            {
                continue;
            }

            TouchedKey key = keys.GetValueOrDefault(change.Key) ?? await TrackAsync(change, role);
            SetNow(key, change.After);
            key.Wrong = key.Now;
            key.WasPut |= change.After is not null;
            key.WasWrittenBetween = key.WasWrittenLater;
            if (key.Role == KeyRole.Data && !scope.Splits)
            {
                first ??= key;
                key.JoinGroupOf(first);
            }
        }
    }

    private async ValueTask<TouchedKey> TrackAsync(PastChange change, KeyRole role)
    {
        freeBytes -= BytesPerKey + change.Key.Length;
        if (freeBytes < 0)
        {
            throw CommandException.Failure(
                $"nothing was changed: the mistake has more than {keys.Count} keys, which take half of this machine's memory",
                "run the command on a machine with more memory, or revert one part of the range at a time"
            );
        }

        TouchedKey key = new(change.Key.ToArray(), role);
        keys.Add(key.Key, key);
        if (change.BeforeAt is not { } revision)
        {
            SetGood(key, change.Before);
            return key;
        }

        unread.Add((key, revision));
        if (unread.Count == ReadsAtOnce)
        {
            await ReadGoodStatesAsync();
        }

        return key;
    }

    private async Task ReadGoodStatesAsync()
    {
        RangeQuery[] queries =
        [
            .. unread.Select(one => new RangeQuery(KeyRange.Single(one.Key.Key))
            {
                Revision = one.At,
                MaxBytes = MaxReadBytes,
            }),
        ];
        RangeResult[] read = await RangeBatch.ReadAsync(store, queries, ReadConsistency.Linearizable, token);
        for (int i = 0; i < read.Length; i++)
        {
            // A response that is full leaves the remaining keys out, which must not count as missing.
            RangeResult whole = read[i].HasMore
                ? await store.RangeAsync(queries[i] with { MaxBytes = 0 }, ReadConsistency.Linearizable, token)
                : read[i];
            SetGood(unread[i].Key, whole.KeyValues is [var pair] ? pair : null);
        }

        unread.Clear();
    }

    private void SetGood(TouchedKey key, KeyValue? pair)
    {
        if (pair is null)
        {
            return;
        }

        key.Role = KeyRoles.Of(key.Key, pair);
        key.Good = KeyState.Of(pair);
        key.GoodValue = Values.Add(RevertedJobs.ValueOf(pair).Span);
        if (key.Role == KeyRole.IdCounter)
        {
            Counters[key] = Counters.GetValueOrDefault(key) with { BeforeMistake = NumberIn(pair) };
        }
    }

    private void SetNow(TouchedKey key, KeyValue? pair)
    {
        key.Now = KeyState.Of(pair);
        key.ModRevision = pair?.ModRevision.Number ?? 0;
        if (key.Role == KeyRole.IdCounter)
        {
            Counters[key] = Counters.GetValueOrDefault(key).AfterChangeTo(NumberIn(pair));
        }
    }

    private static long NumberIn(KeyValue? pair) => pair is null ? 0 : StoredNumber.Read(pair.Value.Span) ?? 0;
}
