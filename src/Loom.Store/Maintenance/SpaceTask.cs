using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.State;

namespace Loom.Store.Maintenance;

/// <summary>The inputs from which <see cref="SpaceTask"/> decides.</summary>
internal sealed record SpaceView
{
    public required MemberId Self { get; init; }

    /// <summary>Whether this member leads.</summary>
    public required bool Leads { get; init; }

    /// <summary>
    /// Whether this replica is an observer. An observer raises no alarm, because no commit needs its disk, and it may
    /// vanish at any time.
    /// </summary>
    public bool IsObserver { get; init; }

    public required Configuration Configuration { get; init; }

    public required IReadOnlyList<PeerStatus> Peers { get; init; }

    public required AlarmTable Alarms { get; init; }

    /// <summary>The size of the data in bytes, which is the same on every member at the same log index.</summary>
    public required long InUseBytes { get; init; }

    /// <summary>Whether the data is not in memory, so that <see cref="InUseBytes"/> says nothing (rule S13).</summary>
    public bool LacksState { get; init; }

    /// <summary>
    /// Whether old history is being dropped right now, so that the size of the data is about to change.
    /// </summary>
    public bool MakesRoom { get; init; }

    /// <summary>
    /// The free bytes of the data directory's file system, or <c>long.MaxValue</c> if they are not known.
    /// </summary>
    public required long FreeBytes { get; init; }

    /// <summary>Why this member's log or applier has paused for lack of space, or null if neither has.</summary>
    public string? Pause { get; init; }
}

/// <summary>What <see cref="SpaceTask"/> tells a member to do.</summary>
/// <param name="Alarms">The alarms to raise or disarm, in the order in which to propose them.</param>
/// <param name="HandOverTo">The voter to which this member should transfer leadership, or None.</param>
/// <param name="Refusal">Why this member must refuse puts from now on, or null if it accepts them.</param>
internal sealed record SpaceOrders(IReadOnlyList<AlarmCommand> Alarms, MemberId HandOverTo, string? Refusal);

/// <summary>Decides how a member reacts when its disk is low or the quota is reached (rule S6).</summary>
/// <remarks>
/// <para>A member whose disk is low raises an alarm, and transfers leadership if another voter can lead. It disarms the
/// alarm when there is space again. Low disks on some members stop nothing while the others can commit. Once they
/// cannot, every member refuses puts before it proposes them. The space that is still free then is the reserve for
/// deletes, compactions and alarms.</para>
/// <para>Each member disarms its own alarms, and the leader disarms those of members that are gone. An alarm that a
/// call has raised stays until a call disarms it.</para>
/// </remarks>
/// <param name="quotaBytes">The quota in bytes, or 0 if there is none.</param>
/// <param name="minFreeBytes">The free bytes below which the disk is low. With 0, free space is not checked.</param>
internal sealed class SpaceTask(long quotaBytes, long minFreeBytes)
{
    private const long LargestMarginBytes = 64 << 20;

    /// <summary>
    /// Whether this member's disk is low. It stays true until a quarter more than the minimum is free, so that a disk
    /// near the limit does not raise and clear its alarm again and again.
    /// </summary>
    public bool IsLow { get; private set; }

    /// <summary>
    /// The quota in bytes, or 0 if there is none. The caller updates it when the cluster's setting changes (rule E13).
    /// </summary>
    public long QuotaBytes { get; set; } = quotaBytes;

    private long ClearBelowBytes => ClearBelow(QuotaBytes);

    /// <summary>
    /// Returns the size below which the NOSPACE alarm clears itself. That is the quota less a tenth of it, or less 64
    /// MiB if that is smaller.
    /// </summary>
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

        // The data can exceed the quota if that was lowered, or if a put came through a member with a larger quota.
        // That put is applied and the next one is refused, as in etcd.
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
        own.Kind == AlarmKind.LowDisk
            ? !IsLow
            : own.Kind == AlarmKind.NoSpace && !seen.LacksState && seen.InUseBytes < ClearBelowBytes;

    /// <summary>
    /// Returns whether the leader must disarm an alarm because the alarm's own member will not. Either that member has
    /// left, or it is disconnected and the data, which is the same on all members, is small again.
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

    /// <summary>Returns the members that are short of disk space, as far as this member knows.</summary>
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
            // This member's alarm may not be disarmed yet, but its own measurement is newer.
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

        // Callers of this member wait until their write is applied here. During a pause they would wait in vain.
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
