using Loom.Core.Diagnostics;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Drops the oldest history before a write fails because of the quota, or this process runs out of memory (rule S10).
/// <see cref="HistoryBudget"/> computes how much. A member proposes an ordinary compaction, so members with different
/// limits still have the same state.
/// </summary>
/// <param name="machine">The state machine of this replica.</param>
/// <param name="settings">Gives the current quota.</param>
/// <param name="propose">Proposes a command to the cluster.</param>
/// <param name="catchUp">Waits until this member has all that is committed.</param>
/// <param name="date">Returns the cluster's agreed date in milliseconds since 1970, or 0 if it is not known.</param>
/// <param name="revisionOfAge">Returns the newest revision that is this many milliseconds old, or 0.</param>
/// <param name="log">Gets a warning when history is dropped, at most once an hour.</param>
internal sealed class HistoryRoom(
    LoomStateMachine machine,
    LiveSettings settings,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    Func<CancellationToken, ValueTask> catchUp,
    Func<long> date,
    Func<long, long> revisionOfAge,
    ILogger log
)
{
    /// <summary>
    /// History younger than this is dropped for the quota only if a write would otherwise fail. Clients need it for
    /// paged reads, and to resume a watch.
    /// </summary>
    private const long LastResortMilliseconds = 3 * 60_000;

    private const long LogAgainMilliseconds = 60 * 60_000;

    /// <summary>
    /// The share of the process's memory that the index may take. The rest is for records, requests and the garbage
    /// collector.
    /// </summary>
    private const double IndexShareOfMemory = 0.3;

    /// <summary>
    /// The share of the process's memory that the key index may take before even the old versions of the last hour are
    /// dropped. If the live keys alone exceed it, the member refuses puts, so that it can still restart and delete
    /// them. A start needs about twice the memory of the index.
    /// </summary>
    public const double LargestShareOfMemory = 0.4;

    /// <summary>
    /// The share of the process's memory that the keys may take, as the index measures them. The other shares go by the
    /// average size of a version, which misses a few thousand very long keys in a store that has had many short ones.
    /// </summary>
    private const double KeyShareOfMemory = 0.45;

    /// <summary>
    /// The share of the process's memory that the keys may take together with the free blocks of deleted keys. It is
    /// reached only if a full store is emptied and gets keys of another length. A restart frees those blocks.
    /// </summary>
    private const double KeyCapacityShareOfMemory = 0.55;

    /// <summary>A start needs the indexed values of old versions. They may take what the keys leave free, or this share.</summary>
    private const double OldTailShareOfMemory = 0.05;

    /// <summary>The share of the process's memory that the budget of one write may be at most.</summary>
    private const double WriteShareOfMemory = 0.125;

    /// <summary>
    /// The share of the quota by which index entries may exceed it. Writes that were admitted together overshoot the
    /// quota a little, and apply should not refuse those.
    /// </summary>
    private const double QuotaOvershoot = 0.0625;

    /// <summary>
    /// The share of the process's memory that history may take however full the heap is. Transactions and watches need the
    /// last moments, and dropping those would free next to nothing.
    /// </summary>
    private const double LeastShareOfMemory = 0.02;

    private const long UndoMilliseconds = 60 * 60_000;

    private const long ReportCutMilliseconds = 24 * 60 * 60_000;

    /// <summary>
    /// The bytes of memory that one version of a key takes besides the key index's large arrays (slabs): in its tree,
    /// its hash table and the list of versions that a compaction will drop.
    /// </summary>
    private const int VersionBytes = 60;

    private readonly Lock gate = new();
    private readonly WeakReference<StateGeneration> measured = new(machine.Current);
    private readonly HeapRoom heap = new();
    private Task dropping = Task.CompletedTask;
    private long mostVersions = 1;
    private long loggedAt;
    private long cutAt;

    /// <summary>A task that completes when no compaction of this class is under way.</summary>
    public Task UnderWay
    {
        get
        {
            lock (gate)
            {
                return dropping;
            }
        }
    }

    /// <summary>The memory that this process may use.</summary>
    public static long MemoryBytes { get; } = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;

    /// <summary>
    /// Whether the live keys alone are about to exceed the memory, so that no compaction can help. Any thread may read
    /// it.
    /// </summary>
    public bool LacksMemory
    {
        get =>
            Volatile.Read(ref field)
            || FreeKeyBytes <= 0
            || machine.Current.Index.KeyCapacityBytes > RoomForIndex(KeyCapacityShareOfMemory);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>
    /// The estimated bytes of memory that one version of a key takes in the key index. The index's large arrays never
    /// shrink, so their size is divided by the highest number of versions so far.
    /// </summary>
    private double BytesOfVersion =>
        ((double)machine.Current.Index.SlabBytes / Math.Max(mostVersions, machine.Current.Versions)) + VersionBytes;

    /// <summary>The full budget of a write that this replica proposes now. Any thread may read it.</summary>
    public WorkBudget WriteBudget
    {
        get
        {
            StateGeneration state = machine.Current;

            // The index may round the size of a key up to twice its length.
            long room = FreeKeyBytes / 2;
            if (QuotaBytes is > 0 and long quota)
            {
                room = (long)Math.Min(room, ((1 + QuotaOvershoot) * quota) - state.InUseBytes);
            }

            long affordable = Math.Max(WorkBudget.MinBytes, (long)(WriteShareOfMemory * MemoryBytes));
            return new(Math.Min(settings.WriteBudgetBytes, affordable), state.WrittenBytes + Math.Max(0, room));
        }
    }

    /// <summary>How many versions fit into the memory beside the live keys, before even the newest history is dropped.</summary>
    public long SpareVersions => Math.Max(0, MaxVersions(LargestShareOfMemory) - machine.Current.Index.LiveKeys);

    /// <summary>Whether this member has asked for a compaction in the last day, because its own memory was short.</summary>
    public bool CutsHistory => Volatile.Read(ref cutAt) is > 0 and long at && date() - at < ReportCutMilliseconds;

    private long FreeKeyBytes => RoomForIndex(KeyShareOfMemory) - machine.Current.Index.KeyBytes;

    private long QuotaBytes => settings.Now.EffectiveQuotaBytes;

    private HistoryBudget Budget => new(QuotaBytes, machine.Current.InUseBytes, machine.Current.HistoryBytes);

    /// <summary>Returns about how much memory the key index of a state takes now.</summary>
    public static long BytesOf(StateGeneration state) => state.Index.SlabBytes + (state.Versions * VersionBytes);

    /// <summary>
    /// Returns whether the data would stay below the quota with this many more bytes. Any thread may call it.
    /// </summary>
    public bool Fits(long bytes) =>
        QuotaBytes is var quota && (quota <= 0 || machine.Current.InUseBytes + bytes < quota);

    /// <summary>
    /// Returns whether the live data leaves a tenth of the quota and of the memory for keys. Work that the store starts by
    /// itself must stop here, so that it never makes the application's puts fail. Any thread may call it.
    /// </summary>
    public bool HasSpareRoom()
    {
        const double Share = 0.9;
        StateGeneration state = machine.Current;

        return (QuotaBytes <= 0 || state.InUseBytes - state.HistoryBytes < Share * QuotaBytes)
            && state.Index.LiveKeys * BytesOfVersion < Share * RoomForIndex(LargestShareOfMemory)
            && state.Index.KeyBytes < Share * RoomForIndex(KeyShareOfMemory);
    }

    /// <summary>Starts a compaction if the memory or the quota needs one. Call it from one thread.</summary>
    /// <param name="raft">The status of this replica. Each member compacts for its own memory. An observer drops
    /// only its own copy, because it must not cost the cluster its history.</param>
    /// <param name="leads">Whether this member leads. Only the leader compacts before the quota is reached.</param>
    /// <param name="stop">Cancels the work.</param>
    public void Tick(RaftNodeStatus raft, bool leads, CancellationToken stop)
    {
        StateGeneration state = machine.Current;
        if (!measured.TryGetTarget(out StateGeneration? before) || before != state)
        {
            // A snapshot has brought a new index, whose arrays have never held more than it has now.
            measured.SetTarget(state);
            mostVersions = 1;
        }

        mostVersions = Math.Max(mostVersions, state.Versions);
        LacksMemory = state.Index.LiveKeys * BytesOfVersion > RoomForIndex(LargestShareOfMemory);

        // The state of a snapshot would count as the application's memory, and cost the whole cluster its history.
        if (!machine.IsInstalling)
        {
            heap.Measure(state.Index.SlabBytes + (mostVersions * VersionBytes));
        }

        long forMemory = RevisionForMemory();
        if (forMemory > 0 && raft.IsObserver)
        {
            machine.DropHistory(forMemory);
            Warn("the memory of this observer (the members keep theirs)");
        }
        else if (forMemory > 0)
        {
            Volatile.Write(ref cutAt, date());
            _ = Begin(RevisionForMemory, "the memory of this member", stop);
        }
        else if (leads && state.Alarms.Has(AlarmKind.NoSpace))
        {
            // The alarm refuses the puts that would otherwise trigger a compaction, so the leader must start it.
            _ = MakeRoomAsync(QuotaBytes - SpaceTask.ClearBelow(QuotaBytes), stop);
        }
        else if (!Fits(0))
        {
            _ = MakeRoomAsync(0, stop);
        }
        else if (leads)
        {
            _ = Begin(RevisionForExcess, "the quota", stop);
        }
    }

    /// <summary>
    /// Drops as much history as a write needs to fit into the quota. Concurrent callers share one compaction. It
    /// completes at once if dropping history cannot help. Any thread may call it.
    /// </summary>
    public Task MakeRoomAsync(long writeBytes, CancellationToken stop) =>
        Begin(() => RevisionThatDrops(Budget.BytesToFit(writeBytes), 0), "the quota", stop);

    /// <summary>Returns how many bytes the catalog, the leases and their copies of keys leave of a share of the memory.</summary>
    private long RoomForIndex(double share) =>
        Math.Max(0, (long)(share * MemoryBytes) - machine.Current.LeaseBytes - machine.Current.Catalog.Bytes);

    /// <summary>Returns how many versions fit into a share of the memory, and into what the rest of the heap leaves.</summary>
    private long MaxVersions(double share)
    {
        double least = (machine.Current.Index.LiveKeys * BytesOfVersion) + (LeastShareOfMemory * MemoryBytes);
        double left = Math.Max(least, heap.IndexBytes * share / LargestShareOfMemory);
        return (long)(Math.Min(RoomForIndex(share), left) / BytesOfVersion);
    }

    private long RevisionForExcess()
    {
        long wanted = RevisionThatDrops(Budget.ExcessBytes, 0);
        long old = wanted == 0 ? 0 : revisionOfAge(LastResortMilliseconds);

        // Drop a whole step or nothing. A smaller one would be followed by another compaction at each check.
        return old >= wanted ? wanted : 0;
    }

    private long RevisionForMemory()
    {
        StateGeneration state = machine.Current;

        // Deleted keys and entries leave the memory only with their history. The last compaction must have had its effect.
        bool mayFreeKeys = state.Index.KeyCount > state.Index.LiveKeys || state.Index.OldTails.Bytes > 0;
        bool needsKeyRoom = FreeKeyBytes <= 0 && mayFreeKeys && machine.Trimming.Done >= state.CompactRevision;
        if (needsKeyRoom || state.Index.OldTails.Bytes > Math.Max(FreeKeyBytes, OldTailShareOfMemory * MemoryBytes))
        {
            return RevisionThatDrops(0, (state.HistoryVersions + 3) / 4);
        }

        long wanted = RevisionToFit(IndexShareOfMemory);

        // A large delete doubles the number of versions. The history that can revert it must stay until the memory is
        // really short.
        long old = wanted == 0 ? 0 : revisionOfAge(UndoMilliseconds);
        return old >= wanted ? wanted : RevisionToFit(LargestShareOfMemory);

        long RevisionToFit(double share)
        {
            long maxVersions = MaxVersions(share);
            return RevisionThatDrops(
                0,
                HistoryBudget.ExcessVersions(state.Versions, state.HistoryVersions, maxVersions)
            );
        }
    }

    /// <summary>
    /// Returns the revision at which a compaction drops this many bytes or versions, or 0 if nothing needs to be
    /// dropped.
    /// </summary>
    private long RevisionThatDrops(long bytes, long versions)
    {
        long revision = bytes > 0 || versions > 0 ? machine.RevisionThatDrops(bytes, versions) : 0;
        return revision > machine.Current.CompactRevision ? revision : 0;
    }

    private Task Begin(Func<long> revision, string limit, CancellationToken stop)
    {
        lock (gate)
        {
            if (dropping.IsCompleted && !stop.IsCancellationRequested && revision() > 0)
            {
                dropping = DropAsync(revision, limit, stop);
            }

            return dropping;
        }
    }

    private async Task DropAsync(Func<long> revision, string limit, CancellationToken stop)
    {
        try
        {
            // A member that lags may know an old quota that was raised since, or an old state that has shrunk since.
            await catchUp(stop).ConfigureAwait(false);
            if (revision() is > 0 and long to)
            {
                await propose(new CompactCommand(to), stop).ConfigureAwait(false);
                Warn(limit);
            }
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            // Another member was faster, or there is no quorum, or the store closes.
            log.LogDebug(StoreEvents.HistoryNotDropped, exception, "Old history was not dropped by this member");
        }
    }

    private void Warn(string limit)
    {
        long now = date();
        if (loggedAt > 0 && Math.Abs(now - loggedAt) < LogAgainMilliseconds)
        {
            return;
        }

        loggedAt = Math.Max(1, now);
        long oldest = machine.ReadTimes(static times => times.OldestDate) ?? now;
        log.LogWarning(
            StoreEvents.HistoryDroppedForQuota,
            "The oldest history has given way to {Limit}, and will again. History of {Left} is left, so no older mistake can be reverted from it. To keep more, raise that limit. To keep less without this warning: loom config set history DURATION",
            limit,
            GoDuration.Write(TimeSpan.FromSeconds(Math.Max(0, now - oldest) / 1000))
        );
    }
}
