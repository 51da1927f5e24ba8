using System.Diagnostics.Metrics;
using Loom.Core.Diagnostics;
using Loom.Core.Subscriptions;
using Loom.Raft.Diagnostics;

namespace Loom.Store.Diagnostics;

/// <summary>
/// Publishes the metrics of one store, in the meter <c>Loom.Store</c> with its member's name as a tag. The activity
/// source has the same name. Writes are timed from their proposal until they are applied here. Linearizable reads are
/// only counted.
/// </summary>
internal sealed class StoreMetrics : IDisposable
{
    public const string MeterName = StoreTelemetry.Name;

    private readonly MemberMeter meter;
    private readonly Histogram<double> write;
    private readonly Counter<long> failed;

    /// <summary>Creates the meter and its instruments.</summary>
    /// <param name="member">The member's name.</param>
    /// <param name="directory">The member's data directory, which distinguishes two stores with the same name in one
    /// process.</param>
    public StoreMetrics(string member, string directory)
    {
        meter = MeterOf(member, directory);
        write = meter.Duration(
            "loom.store.write.duration",
            "Time from the proposal of a write until it was applied here."
        );
        failed = meter.CreateCounter<long>(
            "loom.store.writes.failed",
            description: "Writes that ended without an outcome of the state: not applied, or not known."
        );
        _ = meter.CreateObservableCounter(
            "loom.store.linearizable_reads",
            () =>
                (Measurement<long>[])
                    [
                        Measure(ReadPath.Lease, "lease"),
                        Measure(ReadPath.LeaseAfterWait, "lease_after_wait"),
                        Measure(ReadPath.Leader, "leader"),
                    ],
            description: "Linearizable reads: by a read lease at once, by one after a write under way, or through the leader."
        );
    }

    /// <summary>
    /// Creates a meter for a member's store, with the tags that distinguish it from other stores in the process.
    /// </summary>
    public static MemberMeter MeterOf(string member, string directory) => new(MeterName, member, directory);

    /// <summary>A histogram of the same write durations as the metric has, for the dashboard.</summary>
    public WriteTimes Times { get; } = new();

    public ReadCounter Reads { get; } = new();

    public Meter Meter => meter;

    public void Written(TimeSpan time)
    {
        write.Record(time.TotalSeconds);
        Times.Add(time);
    }

    public void Failed(WriteOutcome outcome)
    {
        failed.Add(
            1,
            new KeyValuePair<string, object?>("outcome", outcome == WriteOutcome.Unknown ? "unknown" : "not_applied")
        );
        Times.AddFailure();
    }

    /// <summary>Adds the instruments whose values are read from the replica's status.</summary>
    public void Observe(Func<LoomStatus> status)
    {
        meter.Gauge("loom.store.revision", () => status().Revision.Number, "Current revision of this replica.");
        meter.Gauge(
            "loom.store.compact_revision",
            () => status().CompactRevision.Number,
            "Compacted revision; -1: none."
        );
        meter.Gauge("loom.store.keys", () => status().KeyCount, "Live keys.");
        meter.Gauge("loom.store.watches", () => status().WatchCount, "Watches that are open on this member.");
        meter.Gauge("loom.store.size", () => status().SizeBytes, "Bytes that the records hold on disk.", "By");
        meter.Gauge(
            "loom.store.size_in_use",
            () => status().SizeInUseBytes,
            "Bytes of the state: keys, values, history.",
            "By"
        );
        meter.Gauge(
            "loom.store.size_live",
            () => status().LiveBytes,
            "Bytes of keys and their present values. The history, which gives way to the quota, is left out.",
            "By"
        );
        meter.Gauge("loom.store.quota", () => status().QuotaBytes, "Most bytes of state; 0: no limit.", "By");
        meter.Gauge(
            "loom.store.disk_free",
            () => status().DiskFreeBytes,
            "Free bytes of the data directory's file system; -1: not known.",
            "By"
        );
        meter.Gauges(
            "loom.store.alarms",
            () =>
                status()
                    .Alarms.Select(alarm => new Measurement<int>(
                        1,
                        new KeyValuePair<string, object?>("kind", alarm.Kind.ToString().ToUpperInvariant()),
                        new("alarm_member", alarm.MemberId.Value)
                    )),
            "1 for each active alarm."
        );
        meter.Gauge(
            "loom.store.paused_after_restore",
            () => status().IsPausedAfterRestore ? 1 : 0,
            "1 while queues, schedules and subscriptions wait for loom resume."
        );
        meter.Gauge(
            "loom.store.damaged",
            () => status().Damage.Lost.Count,
            "Damaged values of which no member that responds has a good copy."
        );
        _ = meter.CreateObservableCounter(
            "loom.store.repaired",
            () => status().Damage.Repaired,
            description: "Damaged records that were repaired here."
        );
        meter.Gauge(
            "loom.store.refuses_puts",
            () => status().LowDiskReason is null ? 0 : 1,
            "1: puts are refused here for want of disk."
        );
    }

    /// <summary>Adds the number of leases, and how near they are to their limit.</summary>
    public void ObserveLeases(Func<int> count, Func<double> usedShare)
    {
        meter.Gauge("loom.store.leases", count, "Leases of the cluster.");
        meter.Gauge(
            "loom.store.leases_used_ratio",
            usedShare,
            "How much of the limit of leases is used. At 1, puts with a time to live are refused."
        );
    }

    /// <summary>
    /// Adds the lag of each subscription. Every replica publishes it, so it is reported even when no process runs the
    /// subscription.
    /// </summary>
    public void ObserveSubscriptions(Func<IReadOnlyList<SubscriptionReport>> subscriptions) =>
        meter.Gauges(
            "loom.store.subscription_lag",
            () =>
                subscriptions()
                    .Select(one => new Measurement<double>(
                        one.LagSeconds,
                        new KeyValuePair<string, object?>("subscription", one.Name)
                    )),
            "How long the oldest change has waited for a subscription, or how long ago a stopped one was last active.",
            "s"
        );

    public void Dispose() => meter.Dispose();

    private Measurement<long> Measure(ReadPath path, string name) =>
        new(Reads.Total(path), new KeyValuePair<string, object?>("path", name));
}
