using Loom.Platform;
using Loom.Raft;
using Loom.Raft.Options;
using Loom.Raft.Topology;
using Loom.Store.Model;

namespace Loom.Store.Maintenance;

/// <summary>
/// Describes to the user what a new value of a setting will cause, above all what is dropped or refused.
/// </summary>
/// <param name="before">This member's status before the change.</param>
/// <param name="after">The configuration with the new value.</param>
/// <param name="own">This member's own options.</param>
internal sealed class SettingEffects(LoomStatus before, Configuration after, LoomOptions own)
{
    private const string Compacted = "Reads and watches of compacted revisions fail.";

    private const string WriteBudget =
        "A write that needs more work is refused, and all other writes wait while a large one is applied. Every member and observer needs a heap of twelve times this budget.";

    private readonly LoomOptions then = SharedSetting.InForce(after, own);

    public string Of(SharedSetting setting) =>
        setting == SharedSetting.ReadLeases ? ReadLeases()
        : setting == SharedSetting.ReadLeaseFloor ? ReadLeaseFloor()
        : setting == SharedSetting.Goal ? Goal()
        : setting == SharedSetting.Level
            ? $"The cluster uses the features of level {after.FeatureLevel}. {NodeErrors.NoWayBack}"
        : setting == SharedSetting.Quota ? Quota(then.EffectiveQuotaBytes)
        : setting == SharedSetting.History ? History()
        : setting == SharedSetting.FailoverDelay ? FailoverDelay(then.AutopilotFailoverDelay)
        : setting == SharedSetting.RemovalDelay ? RemovalDelay()
        : setting == SharedSetting.WriteBudget ? WriteBudget
        : setting == SharedSetting.PreferredDatacenters ? PreferredDatacenters()
        : throw new ArgumentOutOfRangeException(nameof(setting));

    private static string FailoverDelay(TimeSpan delay) =>
        delay == TimeSpan.Zero
            ? "Votes do not move by themselves, and votes that have moved do not return. Dead standbys are not removed."
            : $"A voter that has failed for {GoDuration.Write(delay)} gives its vote to a standby. It gets the vote again after it has been well for {GoDuration.Write(10 * delay)}.";

    // A standby is removed only after the leader itself has missed it for twice the failover delay (rule E15).
    private TimeSpan TimeToRemoval =>
        new(Math.Max(then.AutopilotRemovalDelay.Ticks, 2 * then.AutopilotFailoverDelay.Ticks));

    private string ReadLeaseFloor()
    {
        TimeSpan floor = Raft.Model.ClusterSettings.ReadLeaseFloorOf(after);
        TimeSpan longest = after.ReadLeaseDuration;
        TimeSpan least = floor < longest ? floor : longest;
        string limit =
            floor > longest ? $" For longer leases, run: loom config set read-leases {GoDuration.Write(floor)}" : "";
        return floor == TimeSpan.Zero ? "Read leases are as short as the links allow."
            : longest == TimeSpan.Zero ? "It has no effect while read-leases is off."
            : $"Read leases last {GoDuration.Write(least)} or more, so they survive a pause of a clock of {GoDuration.Write(least / 5)}. A dead leader is replaced up to that duration later.{limit}";
    }

    private string RemovalDelay() =>
        then.AutopilotRemovalDelay == TimeSpan.Zero ? "Dead standbys stay until you remove them."
        : then.AutopilotFailoverDelay == TimeSpan.Zero ? "No standby is removed while autopilot-failover-delay is off."
        : $"A standby that has been dead for {GoDuration.Write(TimeToRemoval)} is removed for good, also one that is dead already. To come back, it must be added again.";

    private string ReadLeases()
    {
        if (!then.ReadLeases)
        {
            return "All read leases end. Each linearizable read then asks the leader.";
        }

        string keys =
            then.ReadLeasePrefixes.Count == 0
                ? "A member that reads takes a lease, and then serves linearizable reads of all keys without the network. Each write waits for the holders."
                : $"A member that reads keys under {string.Join(", ", then.ReadLeasePrefixes)} takes a lease, and then serves linearizable reads of those keys without the network. Writes of those keys wait for the holders. All other reads ask the leader.";
        return $"{keys} A dead holder delays writes once, for up to {GoDuration.Write(after.ReadLeaseDuration)}. A dead leader may be replaced that much later.";
    }

    private string Goal()
    {
        string where =
            after.Goal == PlacementGoal.TwoDatacenters
                ? "Once this change is committed, each acknowledged write lies in two datacenters, the earlier ones too."
            : QuorumSpread.SoleDatacenter(after) is { } sole
                ? $"A write needs any majority of the voters. So {QuorumSpread.Risk(sole)}."
            : "A write needs any majority of the voters. With the present voters it still lies in two datacenters.";
        RaftNodeStatus raft = before.Raft;
        return $"{where} {FurtherLosses.Sentence(after, raft.MissingVoters, noQuorum: false, raft.CutLinks)}";
    }

    private string Quota(long quota)
    {
        long used = before.SizeInUseBytes;
        string threshold = OptionText.Size(SpaceTask.ClearBelow(quota));
        string left = OptionText.Size(quota - used);
        const string Dropped = "The oldest history is dropped for good, as far as writes need its room.";
        string follows =
            quota == 0 ? "Only the disks and the memory limit it."
            : used >= quota ? $"That fills the quota. {Dropped} Puts are refused until the state is below {threshold}."
            : used < SpaceTask.ClearBelow(quota) ? $"It may grow by {left}."
            : before.Alarms.Any(alarm => alarm.Kind == AlarmKind.NoSpace)
                ? $"That is near the quota. {Dropped} Puts stay refused until the state is below {threshold}."
            : $"That is near the quota. {Dropped} Puts are refused after {left} more.";
        return $"The state has {OptionText.Size(used)}. {follows}";
    }

    private string History()
    {
        if (then.AutoCompactionPeriod > TimeSpan.Zero)
        {
            string period = GoDuration.Write(then.AutoCompactionPeriod);
            return $"History older than {period} is compacted for good, beginning at once. {Compacted}";
        }

        long kept = then.AutoCompactionRevisions;
        long first = before.Revision.Number - kept;
        long lost = first - Math.Max(1, before.CompactRevision.Number);
        return kept == 0
                ? "History stays until a caller compacts it, or the state nears its quota. What is compacted does not come back."
            : lost > 0
                ? $"The {lost} revisions before revision {first} are compacted for good, within five minutes. {Compacted}"
            : $"No history is dropped now. Later, all but the newest {kept} revisions are compacted for good. {Compacted}";
    }

    private string PreferredDatacenters() =>
        then.PreferredDatacenters.Count == 0
            ? "Leadership moves to the datacenter that two thirds of the writes come from."
            : $"Leadership moves to the first of {string.Join(", ", then.PreferredDatacenters)} that has a voter which has been well for a minute.";
}
