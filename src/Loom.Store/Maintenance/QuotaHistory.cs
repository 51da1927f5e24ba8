using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Diagnostics;
using Loom.Store.State;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// History makes room before a put is refused for the quota: versions that were replaced more than three minutes ago
/// go. Otherwise a client that writes before each compaction, as Kubernetes does, could never compact a full store.
/// Younger history stays: clients that read in pages, or begin a watch again where it broke off, need it.
/// It goes too only if writes are refused otherwise, and much of it is of a backlog or of keys with a lease.
/// </summary>
/// <param name="machine">The state.</param>
/// <param name="settings">Have the quota. Without one there is nothing to do.</param>
/// <param name="propose">Proposes a compaction.</param>
/// <param name="catchUp">Waits until this member has all that is committed.</param>
/// <param name="log">Told once an hour at most.</param>
internal sealed class QuotaHistory(
    LoomStateMachine machine,
    LiveSettings settings,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    Func<CancellationToken, ValueTask> catchUp,
    ILogger log
)
{
    /// <summary>History that is younger stays, unless short-lived keys have filled the store.</summary>
    public const long KeptMilliseconds = 3 * 60_000;

    private const long PauseMilliseconds = 10_000;
    private const long LogAgainMilliseconds = 60 * 60_000;

    // Trimming takes milliseconds, unless a backup or a snapshot that is being read holds it up: then the put is
    // refused.
    private const int TrimWaits = 100;
    private static readonly TimeSpan TrimWait = TimeSpan.FromMilliseconds(10);

    private readonly Lock gate = new();
    private readonly RevisionAges ages = new(KeptMilliseconds, PauseMilliseconds);
    private Task dropping = Task.CompletedTask;
    private long old;
    private long againAt = long.MinValue;
    private long logAt = long.MinValue;
    private long heldUp = -1;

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

    private long QuotaBytes => settings.Now.EffectiveQuotaBytes;

    /// <summary>
    /// From this size on the leader drops old history by itself. Every member does when the quota would refuse a put.
    /// </summary>
    private long NearBytes => SpaceTask.ClearBelow(QuotaBytes);

    /// <summary>Whether so many more bytes stay below the quota. Any thread.</summary>
    public bool Fits(long bytes) =>
        QuotaBytes is var quota && (quota <= 0 || machine.Current.Sizes.InUseBytes + bytes < quota);

    /// <summary>Samples ages, and drops what is old where the state is near its quota. One thread.</summary>
    public void Tick(long now, bool leads, CancellationToken stop)
    {
        StateGeneration state = machine.Current;
        ages.Sample(now, state.Revision);
        Volatile.Write(ref old, ages.Newest(now));

        // The alarm refuses puts that would fit, so no put asks for room.
        if (leads && state.Alarms.Has(AlarmKind.NoSpace) && state.Sizes.InUseBytes >= NearBytes && HasTransient(state))
        {
            _ = MakeRoomAsync(QuotaBytes - NearBytes, dropsYoung: true, stop);
        }

        if (
            QuotaBytes <= 0
            || state.Sizes.InUseBytes < (leads ? NearBytes : QuotaBytes)
            || !HasOld(state)
            || now < againAt
        )
        {
            return;
        }

        againAt = now + PauseMilliseconds;
        if (now >= logAt)
        {
            logAt = now + LogAgainMilliseconds;
            log.LogWarning(
                StoreEvents.HistoryDroppedForQuota,
                "The state has {InUse} of the {Quota} bytes of its quota. History older than {Minutes} minutes is dropped now, and each time this happens. To avoid it, keep less history (loom config set history 1h) or raise the quota (loom config set quota SIZE)",
                state.Sizes.InUseBytes,
                QuotaBytes,
                KeptMilliseconds / 60_000
            );
        }

        _ = MakeRoomAsync(leads ? QuotaBytes - NearBytes : 0, dropsYoung: false, stop);
    }

    /// <summary>
    /// Drops what is old, once for all who ask. Completes when its space is free, or cannot be for now; at once when
    /// there is nothing to drop. Any thread.
    /// </summary>
    /// <param name="needed">Bytes that shall be free below the quota.</param>
    /// <param name="dropsYoung">Drops all history, if that of short-lived keys is worth it.</param>
    /// <param name="stop">Ends the work.</param>
    public Task MakeRoomAsync(long needed, bool dropsYoung, CancellationToken stop)
    {
        lock (gate)
        {
            StateGeneration state = machine.Current;
            long to = dropsYoung && HasTransient(state) ? state.Revision : Volatile.Read(ref old);
            bool drops = to > Math.Max(0, state.CompactRevision);
            if (dropping.IsCompleted && !stop.IsCancellationRequested && (drops || IsTrimming(state)))
            {
                dropping = DropAsync(drops ? to : 0, needed, stop);
            }

            return dropping;
        }
    }

    private bool HasOld(StateGeneration state) => Volatile.Read(ref old) > Math.Max(0, state.CompactRevision);

    /// <summary>A small gain would make each reader of pages begin again, and soon once more.</summary>
    private bool HasTransient(StateGeneration state) =>
        QuotaBytes > 0 && state.TransientHistoryBytes >= (QuotaBytes - NearBytes) / 2;

    private bool IsTrimming(StateGeneration state) =>
        machine.Trimming.Done < state.CompactRevision && Volatile.Read(ref heldUp) != state.CompactRevision;

    private async Task DropAsync(long to, long needed, CancellationToken stop)
    {
        try
        {
            if (to > 0)
            {
                // A member that lags may go by a quota that was raised since, or by a state that has shrunk.
                await catchUp(stop).ConfigureAwait(false);
                if (Fits(needed))
                {
                    return;
                }

                await propose(new CompactCommand(to), stop).ConfigureAwait(false);
            }

            for (int i = 0; machine.Trimming.Done < machine.Current.CompactRevision; i++)
            {
                if (i == TrimWaits)
                {
                    Volatile.Write(ref heldUp, machine.Current.CompactRevision);
                    return;
                }

                await Task.Delay(TrimWait, stop).ConfigureAwait(false);
            }
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            // Another member was faster, or there is no quorum, or the store closes.
            log.LogDebug(StoreEvents.HistoryNotDropped, exception, "Old history was not dropped by this member");
        }
    }
}
