using System.Collections.Concurrent;
using Loom.Core.Runtime;
using Loom.Core.Shapes;

namespace Loom.Core.Records;

/// <summary>Keeps one map object from using records that its classes do not fit (rule X8). Safe from any thread.</summary>
/// <remarks>
/// A reader calls it after it has fetched a record, and before it deserializes that. A shape is stored before its first record, so
/// the replica that has served the record has the shape too. Thus a local read stays local, and works without a quorum.
/// </remarks>
/// <param name="map">The name of the map.</param>
/// <param name="describe">Returns the classes of the map object.</param>
/// <param name="isEnabled">The value of <see cref="LoomMapOptions.ChecksShape"/>.</param>
internal sealed class ShapeGuard(string map, Func<MapClasses> describe, bool isEnabled)
{
    /// <summary>The max number of results for one user of a store. Beyond it all are dropped, and made again when needed.</summary>
    private const int MaxChecks = 16_384;

    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(200);

    // An application may make a new map object for each request, so the results belong to the store.
    private static readonly PerUser<ConcurrentDictionary<(string, MapClasses), ShapeCheck>> Checks = new(() => []);

    private volatile Tuple<ILoomStore, ShapeCheck>? last;
    private volatile SeenShape seenWithoutCheck = new(default, UnknownMembers.NotListed);

    public bool IsEnabled => isEnabled;

    /// <inheritdoc cref="ShapeCheck.Defaults"/>
    public KeptDefaults Defaults => last?.Item2.Defaults ?? KeptDefaults.None;

    /// <inheritdoc cref="ShapeCheck.DefaultsChangedAt"/>
    public long DefaultsChangedAt => last?.Item2.DefaultsChangedAt ?? 0;

    /// <summary>Returns the shape of the map object's own classes.</summary>
    public MapShape Describe() => describe().ToShape();

    /// <inheritdoc cref="MapClasses.RefusalsBy"/>
    public IEnumerable<LoomException> RefusalsBy(MapShape stored, bool writes) =>
        isEnabled ? describe().RefusalsBy(stored, map, writes) : [];

    /// <inheritdoc cref="MapClasses.MembersOfUpgrades"/>
    public IEnumerable<string> MembersOfUpgrades() => describe().MembersOfUpgrades();

    /// <summary>Describes the classes now, which the first call would otherwise do.</summary>
    public void Prepare() => _ = isEnabled ? describe() : null;

    /// <summary>Makes the next call look at the classes again, because the map object has got another version or index.</summary>
    public void Reset() => last = null;

    public bool Allows(ILoomStore store, ShapeUse use) => !isEnabled || CheckOf(store).Allows(use);

    /// <inheritdoc cref="ShapeCheck.Seen"/>
    public SeenShape? SeenIn(ILoomStore store) => isEnabled ? CheckOf(store).Seen : seenWithoutCheck;

    /// <inheritdoc cref="ShapeCheck.LookAsync"/>
    public ValueTask<SeenShape> LookAsync(ILoomStore store, VersionKey key, CancellationToken ct = default)
    {
        if (isEnabled)
        {
            return CheckOf(store).LookAsync(store, key, ct);
        }

        SeenShape seen = new(key, UnknownMembers.NotListed);
        seenWithoutCheck = seen;
        return new(seen);
    }

    /// <inheritdoc cref="CheckReadAsync"/>
    public void CheckRead(ILoomStore store, bool hasRecord)
    {
        if (!Allows(store, UseOf(hasRecord)))
        {
            CheckOf(store).Compare((ILoomLocalStore)store, UseOf(hasRecord));
        }
    }

    /// <summary>Throws ShapeMismatch unless the map object may read and delete. On an open replica it never waits.</summary>
    public Task CheckReadAsync(ILoomStore store, bool hasRecord, CancellationToken ct = default)
    {
        if (!store.IsOpen)
        {
            return CheckReadWhenOpenAsync(store, hasRecord, ct);
        }

        if (store is not ILoomLocalStore && !Allows(store, UseOf(hasRecord)))
        {
            return CheckOf(store).CompareAsync(store, UseOf(hasRecord), ReadConsistency.Local, ct);
        }

        if (store is ILoomLocalStore)
        {
            CheckRead(store, hasRecord);
        }

        return Task.CompletedTask;
    }

    /// <summary>
    /// Checks before a transaction deletes records that it may have read. A class that is not in the shape is compared anew,
    /// because it could have misread the record of a class that has joined the shape since its last check.
    /// </summary>
    public Task CheckDeleteAsync(ILoomStore store, CancellationToken ct) =>
        isEnabled && !CheckOf(store).IsSettled
            ? CheckOf(store).CompareAsync(store, ShapeUse.UseKeys, ReadConsistency.Local, ct)
            : Task.CompletedTask;

    /// <summary>Checks as <see cref="CheckReadAsync"/> does, but against the newest shape, whatever an earlier check has found.</summary>
    public Task RecheckAsync(ILoomStore store, CancellationToken ct) =>
        isEnabled
            ? CheckOf(store).CompareAsync(store, ShapeUse.UseKeys, ReadConsistency.Linearizable, ct)
            : Task.CompletedTask;

    /// <summary>Checks before a watch delivers a record. It retries through an outage, as the watch itself does.</summary>
    public Task CheckEventAsync(ILoomStore store, CancellationToken ct) =>
        Allows(store, ShapeUse.ReadRecord)
            ? Task.CompletedTask
            : RetryAsync(() => CheckReadAsync(store, hasRecord: true, ct), PauseIfTransient, ct);

    /// <summary>Checks for a host that starts. Its replica may be far behind, so this waits until the cluster answers.</summary>
    /// <returns>The error that a write would get, or null. It is not thrown, because the host may only read.</returns>
    public async Task<LoomException?> CheckStartAsync(ILoomStore store, CancellationToken ct)
    {
        if (!isEnabled)
        {
            return null;
        }

        ShapeCheck check = CheckOf(store);
        await RetryAsync(
                () => check.CompareAsync(store, ShapeUse.UseKeys, ReadConsistency.Linearizable, ct),
                PauseIfTransient,
                ct
            )
            .ConfigureAwait(false);
        return await check.PreviewWriteAsync(store, ct).ConfigureAwait(false);
    }

    /// <summary>Adds the classes to the stored shape, or throws ShapeMismatch. Call it before a put that <see cref="Allows"/> does not allow.</summary>
    /// <param name="store">The store.</param>
    /// <param name="pauseAfter">Returns the pause before a retry, or null to throw the error. Without it there is no retry.</param>
    /// <param name="ct">Stops the waiting.</param>
    public async Task CheckWriteAsync(
        ILoomStore store,
        Func<LoomException, TimeSpan?>? pauseAfter,
        CancellationToken ct
    )
    {
        await store.WaitUntilOpenAsync(ct).ConfigureAwait(false);
        await RetryAsync(() => CheckOf(store).RecordAsync(store, ct), pauseAfter, ct).ConfigureAwait(false);
    }

    private async Task CheckReadWhenOpenAsync(ILoomStore store, bool hasRecord, CancellationToken ct)
    {
        await store.WaitUntilOpenAsync(ct).ConfigureAwait(false);
        CheckRead(store, hasRecord);
    }

    private static TimeSpan? PauseIfTransient(LoomException error) => error.IsTransient ? RetryAfter : null;

    private static ShapeUse UseOf(bool hasRecord) => hasRecord ? ShapeUse.ReadRecord : ShapeUse.UseKeys;

    private static async Task RetryAsync(
        Func<Task> check,
        Func<LoomException, TimeSpan?>? pauseAfter,
        CancellationToken ct
    )
    {
        await Retries.RunAsync(TryAsync, (error, _) => pauseAfter?.Invoke(error), ct).ConfigureAwait(false);

        async ValueTask<bool> TryAsync()
        {
            await check().ConfigureAwait(false);
            return true;
        }
    }

    private ShapeCheck CheckOf(ILoomStore store)
    {
        if (last is (var known, var check) && known == store)
        {
            return check;
        }

        ConcurrentDictionary<(string, MapClasses), ShapeCheck> all = Checks.Of(store);
        MapClasses classes = describe();
        if (!all.TryGetValue((map, classes), out check))
        {
            if (all.Count >= MaxChecks)
            {
                all.Clear();
            }

            check = all.GetOrAdd((map, classes), new ShapeCheck(map, classes));
        }

        last = new(store, check);
        return check;
    }
}
