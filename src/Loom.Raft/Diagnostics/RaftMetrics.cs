using System.Diagnostics.Metrics;
using Loom.Platform;

namespace Loom.Raft.Diagnostics;

/// <summary>
/// Publishes the metrics of one replica through the meter <c>Loom.Raft</c>, tagged with the replica's name.
/// </summary>
/// <remarks>
/// Most values are read from the status when a listener asks for them. Only flushes and applied batches are measured as
/// they happen, and each of those costs more than a thousand measurements. Without a listener, a measurement is one
/// comparison.
/// </remarks>
internal sealed class RaftMetrics : IDisposable
{
    public const string MeterName = "Loom.Raft";

    private readonly MemberMeter meter;
    private readonly Histogram<double> flush;
    private readonly Histogram<double> apply;

    /// <summary>Creates the meter and its histograms.</summary>
    /// <param name="member">The replica's name.</param>
    /// <param name="directory">The replica's data directory, because two stores in one process may have the same
    /// name.</param>
    public RaftMetrics(string member, string directory)
    {
        meter = new MemberMeter(MeterName, member, directory);
        flush = meter.Duration("loom.log.flush.duration", "Time of one fdatasync of the log.");
        apply = meter.Duration(
            "loom.apply.duration",
            "Time in which one batch of committed entries was applied to the state."
        );
    }

    public bool MeasuresFlush => flush.Enabled;

    public void Flushed(long nanoseconds) => flush.Record(nanoseconds / 1e9);

    public void Applied(long nanoseconds) => apply.Record(nanoseconds / 1e9);

    public void Observe(AgreedDate date)
    {
        meter.Gauge(
            "loom.raft.has_date",
            () => date.Offset is null ? 0 : 1,
            "1: the date of the cluster is known here."
        );
        meter.Gauges(
            "loom.raft.date.ahead",
            () =>
                date.OwnAhead is { } ahead
                    ? [new Measurement<double>(ahead.TotalSeconds)]
                    : Array.Empty<Measurement<double>>(),
            "How far the date of this machine is ahead of the cluster's. Negative: it is behind.",
            "s"
        );
    }

    /// <summary>
    /// Adds the instruments whose values are read from the replica's status and counters when a listener asks.
    /// </summary>
    public void Observe(Func<RaftNodeStatus> status, Func<long> leaderChanges, Func<int> pending)
    {
        meter.Gauge(
            "loom.raft.has_leader",
            () => status() is { Leader.IsNone: false, NoQuorum: false } ? 1 : 0,
            "1: a leader with a quorum is known."
        );
        meter.Gauge("loom.raft.is_leader", () => status().Role == ReplicaRole.Leader ? 1 : 0, "1: this member leads.");
        _ = meter.CreateObservableCounter(
            "loom.raft.leader_changes",
            leaderChanges,
            description: "Leaders that this member saw begin since it started."
        );
        meter.Gauge("loom.raft.term", () => status().Term, "Current term.");
        meter.Gauge("loom.raft.last_index", () => status().LastIndex, "Last entry of the log here.");
        meter.Gauge("loom.raft.commit_index", () => status().CommitIndex, "Last entry known here to be committed.");
        meter.Gauge("loom.raft.applied_index", () => status().AppliedIndex, "Last entry applied here.");
        meter.Gauge(
            "loom.raft.checkpoint_index",
            () => status().CheckpointIndex,
            "Entry up to which a durable checkpoint holds the state."
        );
        meter.Gauge("loom.raft.log.size", () => status().LogBytes, "Bytes of the log on disk.", "By");
        meter.Gauge("loom.raft.proposals.pending", pending, "Writes of callers here that wait for their outcome.");
        meter.Gauge(
            "loom.raft.paused",
            () => status().SpacePause is null ? 0 : 1,
            "1: the disk is full; nothing is logged or applied."
        );
        meter.Gauge(
            "loom.raft.holds_read_lease",
            () => status().HoldsReadLease ? 1 : 0,
            "1: this member serves linearizable reads without the network."
        );
        meter.Gauge("loom.raft.observers", () => status().Observers, "Observers that this member feeds.");
        meter.Gauges(
            "loom.raft.peer.holds_read_lease",
            () => status().ReadLeaseHolders.Select(holder => new Measurement<int>(1, PeerTag(holder))),
            "On the leader: 1 for each other member with a read lease. Writes wait for it."
        );
        meter.Gauges(
            "loom.raft.peer.connected",
            () => status().Peers.Select(peer => new Measurement<int>(peer.Connected ? 1 : 0, PeerTag(peer.Id))),
            "1: there are connections to the member."
        );
        meter.Gauges(
            "loom.raft.peer.clock_differs",
            () => status().Peers.Select(peer => new Measurement<int>(peer.Clock.Differs ? 1 : 0, PeerTag(peer.Id))),
            "1: the rate of the member's clock differs by more than 10 % from the one here. A leader grants it no read lease."
        );
        meter.Gauges(
            "loom.raft.peer.rtt",
            () =>
                status()
                    .Peers.Where(peer => double.IsFinite(peer.RttMilliseconds))
                    .Select(peer => new Measurement<double>(peer.RttMilliseconds / 1e3, PeerTag(peer.Id))),
            "Smoothed round trip to the member, as the leader measures it.",
            "s"
        );
    }

    public void Dispose() => meter.Dispose();

    private static KeyValuePair<string, object?> PeerTag(MemberId peer) => new("peer", peer.ToString());
}
