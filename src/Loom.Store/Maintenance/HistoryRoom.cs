using Loom.Platform;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Diagnostics;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Drops the oldest history before a write fails for the quota, or this process for its memory (S10).
/// <see cref="HistoryBudget"/> says how much. It is an ordinary compaction, so members with different limits still agree.
/// </summary>
/// <param name="machine">The state.</param>
/// <param name="settings">Have the quota.</param>
/// <param name="propose">Proposes a compaction.</param>
/// <param name="catchUp">Waits until this member has all that is committed.</param>
/// <param name="date">The agreed date in milliseconds since 1970, or 0.</param>
/// <param name="log">Told once an hour at most.</param>
internal sealed class HistoryRoom(
    LoomStateMachine machine,
    LiveSettings settings,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    Func<CancellationToken, ValueTask> catchUp,
    Func<long> date,
    ILogger log
)
{
    /// <summary>Clients need the last minutes to read in pages, or to resume a watch. Those go only if a write would fail.</summary>
    private const long LastResortMilliseconds = 3 * 60_000;

    private const long LogAgainMilliseconds = 60 * 60_000;

    /// <summary>The share of the process's memory for the index. The rest is for records, requests and the garbage collector.</summary>
    private const double IndexShareOfMemory = 0.3;

    /// <summary>
    /// Above this share even the history of the last hour goes. If the live keys alone exceed it, the member refuses puts,
    /// so that it can still start again, and delete them. A start needs about twice the memory of the index.
    /// </summary>
    private const double LargestShareOfMemory = 0.4;

    private const long UndoMilliseconds = 60 * 60_000;

    /// <summary>What a version takes beside the slabs of the index: in its tree, its table and the list of what expires.</summary>
    private const int VersionBytes = 60;

    private readonly Lock gate = new();
    private Task dropping = Task.CompletedTask;
    private long mostVersions = 1;
    private long loggedAt;

    /// <summary>Ends with what is under way.</summary>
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

    /// <summary>The live keys alone are about to exceed the memory, so no compaction helps. Any thread.</summary>
    public bool LacksMemory
    {
        get => Volatile.Read(ref field);
        private set => Volatile.Write(ref field, value);
    }

    /// <summary>Slabs never shrink, so their size is that for the most versions so far.</summary>
    private double BytesOfVersion => ((double)machine.Current.Index.SlabBytes / mostVersions) + VersionBytes;

    private long QuotaBytes => settings.Now.EffectiveQuotaBytes;

    private HistoryBudget Budget => new(QuotaBytes, machine.Current.Sizes.InUseBytes, machine.Current.HistoryBytes);

    /// <summary>Whether so many more bytes stay below the quota. Any thread.</summary>
    public bool Fits(long bytes) =>
        QuotaBytes is var quota && (quota <= 0 || machine.Current.Sizes.InUseBytes + bytes < quota);

    /// <summary>Begins a step if one is due. One thread.</summary>
    /// <param name="raft">This member. Each watches its own memory, but an observer must not cost the cluster its history.</param>
    /// <param name="leads">Only the leader acts early for the quota.</param>
    /// <param name="stop">Ends the work.</param>
    public void Tick(RaftNodeStatus raft, bool leads, CancellationToken stop)
    {
        StateGeneration state = machine.Current;
        mostVersions = Math.Max(mostVersions, state.Versions);
        LacksMemory = state.Index.LiveKeys * BytesOfVersion > LargestShareOfMemory * MemoryBytes;
        if (!raft.IsObserver && RevisionForMemory() > 0)
        {
            _ = Begin(RevisionForMemory, "the memory of this member", stop);
        }
        else if (leads && state.Alarms.Has(AlarmKind.NoSpace))
        {
            // The alarm refuses the puts that would ask for room.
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

    /// <summary>Drops what a write needs, once for all who ask. It ends at once if that cannot help. Any thread.</summary>
    public Task MakeRoomAsync(long writeBytes, CancellationToken stop) =>
        Begin(() => RevisionThatDrops(Budget.BytesToFit(writeBytes), 0), "the quota", stop);

    private long RevisionForExcess()
    {
        long wanted = RevisionThatDrops(Budget.ExcessBytes, 0);
        long old = wanted == 0 ? 0 : machine.ReadTimes(times => times.RevisionAt(date() - LastResortMilliseconds));

        // Less than a whole step would be followed by a compaction at each look.
        return old >= wanted ? wanted : 0;
    }

    private long RevisionForMemory()
    {
        StateGeneration state = machine.Current;
        long wanted = RevisionToFit(IndexShareOfMemory);

        // A large delete doubles the number of versions. It must not push out its own undo before the memory is really short.
        long old = wanted == 0 ? 0 : machine.ReadTimes(times => times.RevisionAt(date() - UndoMilliseconds));
        return old >= wanted ? wanted : RevisionToFit(LargestShareOfMemory);

        long RevisionToFit(double share)
        {
            long maxVersions = (long)(share * MemoryBytes / BytesOfVersion);
            return RevisionThatDrops(
                0,
                HistoryBudget.ExcessVersions(state.Versions, state.HistoryVersions, maxVersions)
            );
        }
    }

    /// <summary>Returns 0 if nothing is to be dropped.</summary>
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
            // A member that lags may go by a quota that was raised since, or by a state that has shrunk.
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
