using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.Core.Transactions;

namespace Loom.Core.Records;

/// <summary>Compares the classes of a map with the shape in one store, and remembers the result (rule X8). Safe from any thread.</summary>
/// <remarks>
/// Once the stored shape includes the classes, the result holds for good, because each later class is compared with them. A class
/// that has only read is not in the shape, so its result expires. A refusal is never remembered.
/// </remarks>
internal sealed class ShapeCheck(string map, MapClasses classes)
{
    private const int MaxRaces = 32;
    private const long RecheckMilliseconds = 10_000;

    private readonly MapShape own = classes.ToShape();
    private readonly Lock gate = new();
    private readonly RangeQuery query = StoredShape.Query(new MapKeys(map).Records);
    private readonly byte[] versionKey = new MapKeys(map).Version;
    private volatile Result? last;
    private volatile SeenShape? seen;
    private volatile KeptDefaults defaults = KeptDefaults.None;
    private long defaultsChangedAt;
    private Task? recording;

    /// <summary>The defaults that a read must take from the stored shape. They are known once a comparison has allowed that read.</summary>
    public KeptDefaults Defaults => defaults;

    /// <summary>The <see cref="Stopwatch"/> timestamp at which a comparison has last replaced a default of the classes, or 0.</summary>
    public long DefaultsChangedAt => Volatile.Read(ref defaultsChangedAt);

    /// <summary>Whether the stored shape includes the classes, so that no later class can turn out not to fit them.</summary>
    public bool IsSettled => last is { Until: null };

    /// <summary>What this process has last seen of the stored shape, or null if it has not looked yet.</summary>
    public SeenShape? Seen => seen;

    /// <summary>Reads the stored shape again, to learn which members a write must keep. On a replica it never waits.</summary>
    /// <param name="store">The store.</param>
    /// <param name="key">A value that the map's version key has had before this call. An old one is safe, and only costs a retry.</param>
    /// <param name="ct">Stops the waiting.</param>
    public async ValueTask<SeenShape> LookAsync(ILoomStore store, VersionKey key, CancellationToken ct)
    {
        TransactionReads.Enter(null);
        try
        {
            RangeResult read = store is ILoomLocalStore local
                ? local.Range(query)
                : await store.RangeAsync(query, ReadConsistency.Local, ct).ConfigureAwait(false);
            return See(key, Parse(read));
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            return Remember(new(key, UnknownMembers.NotListed));
        }
    }

    /// <summary>Returns whether an earlier comparison still allows this use.</summary>
    public bool Allows(ShapeUse use) =>
        last is { } result && result.Use >= use && (result.Until is not { } until || Environment.TickCount64 < until);

    /// <summary>Compares the classes with the shape in the replica of this process.</summary>
    public void Compare(ILoomLocalStore store, ShapeUse use)
    {
        try
        {
            _ = Decide(TransactionReads.RangeOutside(store, query), use);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            Skip();
        }
    }

    /// <summary>Compares the classes with the stored shape. For a write, it then adds them to that shape.</summary>
    public async Task CompareAsync(ILoomStore store, ShapeUse use, ReadConsistency consistency, CancellationToken ct)
    {
        TransactionReads.Enter(null);
        try
        {
            // The change does nothing if another class came first. The next round shows that, and compares with it.
            for (int races = 0; races < MaxRaces; races++)
            {
                RangeResult read = await store.RangeAsync(query, consistency, ct).ConfigureAwait(false);
                if (Decide(read, use) is { } change)
                {
                    await store.TransactAsync(change, null, ct).ConfigureAwait(false);
                }
                else if (use != ShapeUse.Write || await TryAnnounceAsync(store, Parse(read)!, ct).ConfigureAwait(false))
                {
                    return;
                }
            }

            throw TypedErrors.Conflict(map, MaxRaces);
        }
        catch (LoomException refusal) when (refusal.Code == LoomErrorCode.PermissionDenied)
        {
            Skip();
        }
        catch (LoomException unknown) when (unknown.Outcome == WriteOutcome.Unknown)
        {
            throw TypedErrors.NotSent($"the shape of the map '{map}'", unknown);
        }
    }

    /// <summary>Adds the classes to the stored shape. Concurrent first writes share one such call, which the store's timeouts bound.</summary>
    public Task RecordAsync(ILoomStore store, CancellationToken ct)
    {
        ct.ThrowIfCancellationRequested();
        lock (gate)
        {
            if (recording is not { IsCompleted: false })
            {
                recording = CompareAsync(store, ShapeUse.Write, ReadConsistency.Linearizable, CancellationToken.None);
            }

            return recording.WaitAsync(ct);
        }
    }

    /// <summary>Returns the error with which a write would be refused, or null. It changes nothing.</summary>
    public async Task<LoomException?> PreviewWriteAsync(ILoomStore store, CancellationToken ct)
    {
        RangeResult read = await store.RangeAsync(query, ReadConsistency.Local, ct).ConfigureAwait(false);
        try
        {
            _ = Decide(read, ShapeUse.Write);
            return null;
        }
        catch (LoomException refusal)
        {
            // Each map of a table only reads, so that needs no warning.
            return refusal.Code == LoomErrorCode.TableWriteRefused ? null : refusal;
        }
    }

    private static ReadOnlyMemory<byte> BytesOf(RangeResult read) =>
        read.KeyValues is [var only] ? only.Value : default;

    /// <summary>
    /// Makes the version key repeat the stamp of a shape that includes the classes, and then allows writes. From then on, the blind
    /// puts of all processes that have seen an older shape fail. It returns false if the shape or the key has changed meanwhile.
    /// </summary>
    private async Task<bool> TryAnnounceAsync(ILoomStore store, MapShape stored, CancellationToken ct)
    {
        await DropBlindIndexesAsync(store, stored, ct).ConfigureAwait(false);
        VersionKey key = default;
        if (stored.Stamp is { } stamp)
        {
            // The shape is read again behind the key, so that a slow process never brings an older stamp back.
            key = VersionKey.Of(
                await store.GetAsync(versionKey, ReadConsistency.Linearizable, ct).ConfigureAwait(false)
            );
            if (
                Parse(await store.RangeAsync(query, ReadConsistency.Linearizable, ct).ConfigureAwait(false))?.Stamp
                != stamp
            )
            {
                return false;
            }

            if (!key.RequiresRead && key.Text != stamp)
            {
                Transaction put = new(
                    [key.IsUnchanged(versionKey)],
                    [new PutOperation(versionKey, KeyText.Bytes(stamp))],
                    []
                );
                if (!(await store.TransactAsync(put, null, ct).ConfigureAwait(false)).Succeeded)
                {
                    return false;
                }

                key = new(stamp);
            }
        }

        See(key, stored);
        last = new(ShapeUse.Write, Until: null);
        return true;
    }

    /// <summary>
    /// Drops the indexes of older versions that would miss this version's records. A server that still has such an index then scans,
    /// and gets an error at the first new record instead of a short list.
    /// </summary>
    private async Task DropBlindIndexesAsync(ILoomStore store, MapShape stored, CancellationToken ct)
    {
        if (!classes.MovedMembers(stored).Any())
        {
            return;
        }

        MapKeys keys = new(map);
        RangeResult catalog = await store
            .RangeAsync(StoredIndex.Query(keys.Records), ReadConsistency.Linearizable, ct)
            .ConfigureAwait(false);
        Operation[] drops =
        [
            .. from index in StoredIndex.ReadAll(catalog)
            where classes.Blinds(index, stored)
            select IndexOperation.Of(IndexAction.Drop, keys, index.Id),
        ];
        if (drops.Length > 0)
        {
            await store.TransactAsync(new([], drops, []), null, ct).ConfigureAwait(false);
        }
    }

    private SeenShape See(VersionKey key, MapShape? stored) =>
        Remember(new(key, own.UnknownIn(stored)) { Stamp = stored?.Stamp });

    private SeenShape Remember(SeenShape shape)
    {
        seen = shape;
        return shape;
    }

    private MapShape? Parse(RangeResult read) =>
        BytesOf(read) is { IsEmpty: false } bytes
            ? MapShape.Read(bytes.Span) ?? throw ShapeErrors.Unreadable(map)
            : null;

    /// <summary>Applies the rules to a stored shape. Returns the change of it that must come before a write, or else null.</summary>
    private Transaction? Decide(RangeResult read, ShapeUse use)
    {
        // A refusal must also end what an empty map has allowed.
        if (last is { Use: ShapeUse.UseKeys })
        {
            last = null;
        }

        MapShape? stored = Parse(read);
        if (use == ShapeUse.Write && stored?.Table is not null)
        {
            throw Refusals.OfTable(KeyText.Bytes(map));
        }

        if (stored is not null)
        {
            ShapeErrors.ThrowIfAny(classes.RefusalsBy(stored, map, writes: use == ShapeUse.Write));
            int differing = defaults.DifferingCount;
            defaults = classes.DefaultsIn(stored);
            if (defaults.DifferingCount > differing)
            {
                Volatile.Write(ref defaultsChangedAt, Stopwatch.GetTimestamp());
            }
        }

        // A table's shape includes no class, so its model may change at any time.
        if (stored?.Table is not null)
        {
            last = new(ShapeUse.ReadRecord, Environment.TickCount64 + RecheckMilliseconds);
            return null;
        }

        if (own.MergeInto(stored) is not { } union)
        {
            if (!Allows(ShapeUse.Write))
            {
                last = new(ShapeUse.ReadRecord, Until: null);
            }

            return null;
        }

        if (use == ShapeUse.Write)
        {
            byte[] next = union.Write();
            return next.Length <= StoredShape.MaxBytes
                ? StoredShape.Replace(new(map), BytesOf(read), next)
                : throw ShapeErrors.TooLarge();
        }

        // A map that had neither a shape nor a record may get both at any moment.
        last = new(stored is null ? use : ShapeUse.ReadRecord, Environment.TickCount64 + RecheckMilliseconds);
        return null;
    }

    /// <summary>Lets a user pass who has rights to only some records. Such a user may neither see nor change the shape of all.</summary>
    private void Skip() => last = new(ShapeUse.Write, Environment.TickCount64 + RecheckMilliseconds);

    private sealed record Result(ShapeUse Use, long? Until);
}

/// <summary>What a caller is about to do with a map. A comparison that allows one use allows those before it too.</summary>
internal enum ShapeUse
{
    /// <summary>It relies on the form of the keys: it deletes, counts, or has found no record.</summary>
    UseKeys,

    /// <summary>It has fetched a record, and will deserialize it.</summary>
    ReadRecord,
    Write,
}
