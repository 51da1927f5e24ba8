using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Store.Maintenance;

/// <summary>What <see cref="SpaceTask"/> looks at.</summary>
internal sealed record SpaceView
{
    public required MemberId Self { get; init; }

    /// <summary>This member leads.</summary>
    public required bool Leads { get; init; }

    /// <summary>An observer raises no alarm: no commit needs its disk, and it may vanish at any time.</summary>
    public bool IsObserver { get; init; }

    public required Configuration Configuration { get; init; }

    public required IReadOnlyList<PeerStatus> Peers { get; init; }

    public required AlarmTable Alarms { get; init; }

    /// <summary>Bytes of the state: the same on every member at one index.</summary>
    public required long InUseBytes { get; init; }

    /// <summary>Old history is being dropped: what the state takes then is not known yet.</summary>
    public bool MakesRoom { get; init; }

    /// <summary>Free bytes of the data directory's file system; long.MaxValue: not known.</summary>
    public required long FreeBytes { get; init; }

    /// <summary>Why the log or the applier pauses here, or null.</summary>
    public string? Pause { get; init; }
}

/// <summary>What follows from a look.</summary>
/// <param name="Alarms">To propose, in order.</param>
/// <param name="HandOverTo">Who should lead in place of this member, or None.</param>
/// <param name="Refusal">Why puts are refused here from now on, or null: they are not.</param>
internal sealed record SpaceOrders(IReadOnlyList<AlarmCommand> Alarms, MemberId HandOverTo, string? Refusal);

/// <summary>
/// Space as this member sees it (S6). When its disk is low, it raises an alarm of its own, and leads no more if another
/// voter can. It takes the alarm back when there is space again.
/// A low disk of some members stops nothing while the others can commit. When they cannot, every member refuses puts
/// before they are proposed. What is kept free until then is the reserve for deletes, compactions and alarms.
/// Each member is responsible for its own alarms; the leader takes away those of members that are gone. An alarm that a call
/// raised stays until a call disarms it.
/// </summary>
/// <param name="quotaBytes">Most bytes of state; 0: no quota.</param>
/// <param name="minFreeBytes">Free bytes below which the disk is low; 0: free space is not checked.</param>
internal sealed class SpaceTask(long quotaBytes, long minFreeBytes)
{
    private const long LargestMarginBytes = 64 << 20;

    /// <summary>
    /// This member's disk is low. It stays so until a quarter more than the least is free: a disk at the edge must not
    /// raise and clear by turns.
    /// </summary>
    public bool IsLow { get; private set; }

    /// <summary>The setting may change (E13).</summary>
    public long QuotaBytes { get; set; } = quotaBytes;

    private long ClearBelowBytes => ClearBelow(QuotaBytes);

    /// <summary>At this size the quota's alarm clears itself: a tenth below the quota, at most 64 MiB.</summary>
    public static long ClearBelow(long quota) =>
        quota <= 0 ? long.MaxValue : quota - Math.Min(quota / 10, LargestMarginBytes);

    public SpaceOrders Tick(SpaceView seen)
    {
        long enough = IsLow ? minFreeBytes + (minFreeBytes / 4) : minFreeBytes;
        IsLow = minFreeBytes > 0 && (seen.Pause is not null || seen.FreeBytes < enough);
        MemberId[] low = Low(seen);
        return new SpaceOrders(
            seen.IsObserver ? [] : Alarms(seen),
            IsLow && seen.Leads ? Successor(seen, low) : MemberId.None,
            Refusal(seen, low)
        );
    }

    private List<AlarmCommand> Alarms(SpaceView seen)
    {
        List<AlarmCommand> commands = [];
        MemberId self = seen.Self;
        if (IsLow && seen.Alarms.Find(AlarmKind.LowDisk, self.Value) is null)
        {
            commands.Add(new AlarmCommand(Raises: true, new Alarm(AlarmKind.LowDisk, self, isAutomatic: true)));
        }

        // The quota was lowered, or a put came by a member with a larger one. That put is applied; the next one is
        // refused, as in etcd.
        if (QuotaBytes > 0 && seen.InUseBytes >= QuotaBytes && !seen.MakesRoom && !seen.Alarms.Has(AlarmKind.NoSpace))
        {
            commands.Add(new AlarmCommand(Raises: true, new Alarm(AlarmKind.NoSpace, self, isAutomatic: true)));
        }

        foreach (Alarm alarm in seen.Alarms.All)
        {
            if (
                alarm.IsAutomatic
                && (alarm.MemberId == self ? IsOver(seen, alarm) : seen.Leads && IsOrphan(seen, alarm))
            )
            {
                commands.Add(new AlarmCommand(Raises: false, alarm));
            }
        }

        return commands;
    }

    private bool IsOver(SpaceView seen, Alarm own) =>
        own.Kind == AlarmKind.LowDisk ? !IsLow : own.Kind == AlarmKind.NoSpace && seen.InUseBytes < ClearBelowBytes;

    /// <summary>
    /// The alarm's own member will not take it back. That member has left, or it is silent and the state, which is
    /// equal on all members, is small again.
    /// </summary>
    private bool IsOrphan(SpaceView seen, Alarm alarm)
    {
        MemberId member = alarm.MemberId;
        return seen.Configuration.Find(member) is null
            || (
                alarm.Kind == AlarmKind.NoSpace
                && seen.InUseBytes < ClearBelowBytes
                && !seen.Peers.Any(peer => peer.Id == member && peer.Connected)
            );
    }

    /// <summary>Who is short of disk, as far as is known here.</summary>
    private MemberId[] Low(SpaceView seen)
    {
        SortedSet<MemberId> low = new(
            seen.Alarms.All.Where(alarm => alarm.Kind == AlarmKind.LowDisk).Select(alarm => alarm.MemberId)
        );
        if (IsLow)
        {
            low.Add(seen.Self);
        }
        else
        {
            // The alarm may not be taken back yet: this member knows better.
            low.Remove(seen.Self);
        }

        return [.. low];
    }

    private static string? Refusal(SpaceView seen, MemberId[] low)
    {
        if (low.Length > 0 && !FurtherLosses.CanCommit(seen.Configuration, low))
        {
            string names = string.Join(", ", low.Select(id => seen.Configuration.Find(id)?.Name ?? id.ToString()));
            return $"{names} {(low.Length == 1 ? "is" : "are")} short of disk, and the other voters cannot commit without {(low.Length == 1 ? "it" : "them")}";
        }

        // Its callers wait for what is applied here: while nothing is, they would wait in vain.
        return seen.Pause is null
            ? null
            : $"this member takes nothing in: {seen.Pause.TrimEnd('.')}; other members go on";
    }

    private static MemberId Successor(SpaceView seen, MemberId[] low)
    {
        PeerStatus? best = null;
        foreach (PeerStatus peer in seen.Peers)
        {
            bool fits =
                peer.Connected
                && seen.Configuration.Find(peer.Id)?.Role == MemberRole.Voter
                && Array.BinarySearch(low, peer.Id) < 0;
            best = fits && (best is null || peer.Match > best.Match) ? peer : best;
        }

        return best?.Id ?? MemberId.None;
    }
}
