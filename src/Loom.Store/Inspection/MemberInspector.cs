using System.Diagnostics;
using Loom.Core.Model;
using Loom.Core.Runtime;
using Loom.Raft;
using Loom.Store.Diagnostics;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.Replica;

namespace Loom.Store.Inspection;

/// <summary>
/// Builds this member's report, and sends it to the members that ask, until it is disposed of. It needs no leader, and
/// changes nothing. No caller is checked here, because the asking member has checked its user.
/// </summary>
internal sealed class MemberInspector : IDisposable
{
    private readonly long opened = Stopwatch.GetTimestamp();
    private readonly IRaftNode node;
    private readonly StoreReplica replica;
    private readonly StoreMetrics metrics;
    private readonly FlushTimes flushes;
    private readonly LinkProbe probe;
    private readonly OwnMachine machine;
    private readonly IDisposable[] responses;
    private volatile IClientPort? port;

    public MemberInspector(IRaftNode node, StoreReplica replica, StoreMetrics metrics)
    {
        this.node = node;
        this.replica = replica;
        this.metrics = metrics;
        flushes = new FlushTimes(replica.Options.DataDirectory);
        probe = new LinkProbe(node);
        machine = new OwnMachine(replica.Options);
        responses =
        [
            node.Rpc.Handle(DoctorRpc.Probe, (_, _) => ValueTask.FromResult(probe.Respond())),
            node.Rpc.Handle(DoctorRpc.Report, (_, _) => ValueTask.FromResult(ReportJson.Write(Report(replica.Status)))),
            node.Rpc.Handle(DoctorRpc.RootReport, ExamineAsync),
            node.Rpc.Handle(CallDelay.Topic, (_, _) => ValueTask.FromResult(CallDelay.Respond(replica))),
        ];
    }

    /// <summary>The member's client port, or null if it has none.</summary>
    public IClientPort? Port
    {
        get => port;
        set => port = value;
    }

    public void Dispose()
    {
        Array.ForEach(responses, response => response.Dispose());
        flushes.Dispose();
    }

    private MemberReport Report(LoomStatus status) =>
        MemberReports.Of(status, replica.Load, Port) with
        {
            Activity = new ActivityReport
            {
                UpSeconds = Math.Round(Stopwatch.GetElapsedTime(opened).TotalSeconds, 3),
                CpuSeconds = Math.Round(Environment.CpuUsage.TotalTime.TotalSeconds, 3),
                MemoryBytes = Environment.WorkingSet,
                Watches = status.WatchCount,
                IsAutopilotIdle = status.Raft.IsAutopilotIdle,
                LocalReads = metrics.Reads.Local,
                LeaderReads = metrics.Reads.Total(ReadPath.Leader),
                FailedWrites = metrics.Times.Failed,
                Writes = [.. metrics.Times.Read().Select(bucket => (long[])[bucket.Microseconds, bucket.Count])],
            },
        };

    /// <summary>
    /// Responds with the complete report, including the probes of links and disk. It only measures, and leaves the
    /// evaluation to the doctor's rules.
    /// </summary>
    private async ValueTask<byte[]> ExamineAsync(ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        TimeSpan wait = DoctorRpc.Wait(request.Span);
        Task<(DiskReport?, string?)> disk = machine.DiskAsync(wait * 0.75, stop);
        Task<LinkReport[]> links = Task.WhenAll(
            node.Status.Peers.Select(peer => probe.MeasureAsync(peer.Id, wait, stop))
        );
        RootReport root = Setup();
        root.Links = await links.ConfigureAwait(false);
        (root.Disk, root.DiskProblem) = await disk.ConfigureAwait(false);
        (root.Flushes, root.FlushMilliseconds) = flushes.Recent();

        // The probes take a while, so the state is read after them.
        LoomStatus status = replica.Status;
        root.Time = DateTimeOffset.UtcNow;
        root.LacksDate = !StoreTime.IsAgreed(replica.Time);
        root.ObserverClocks = ObserverClockReport.Of(status.Raft.ObserverClocks);
        root.NewerObservers = status.Raft.NewerObservers;
        root.CheckpointIndex = status.Raft.CheckpointIndex;
        root.Versions = status.VersionCount;
        root.Leases = replica.Machine.Current.Leases;
        root.LeaseShare = replica.Machine.Current.LeaseShare;
        CatalogShares shares = replica.Machine.Current.Catalog.Shares;
        root.CatalogOwner = shares.LargestOwner;
        root.CatalogShare = shares.UsedShareOf(root.CatalogOwner);
        root.UsersEnabled = replica.Machine.IsAwaited ? null : replica.Machine.Current.Auth.State.IsEnabled;
        root.OpenPeerUrls = status.Raft.OpenPeerUrls;
        root.IsImporting = status.Warnings.Contains(NodeErrors.ImportRuns);
        root.Archive = replica.Archive;
        root.GaveBackup = replica.Events?.HasGivenBackupSince(DateTimeOffset.UtcNow.AddDays(-7)) == true;
        root.TopWriter = replica.Observer?.Writers.Top() is { MayFlood: true } top ? top : null;
        long erase = replica.Machine.Current.EraseRevision;
        root.PendingErase = erase > replica.ErasedRevision ? erase : 0;
        return ReportJson.Write(Report(status) with { Root = root });
    }

    /// <summary>
    /// Returns the part of this member's <see cref="RootReport"/> that needs no test of its disk or its links, such as
    /// its settings, certificates and damaged records.
    /// </summary>
    private RootReport Setup()
    {
        LoomOptions inForce = SharedSetting.InForce(node.Configuration, replica.Options);
        DamageReport damage = replica.Machine.Records.Damage;
        return new RootReport
        {
            Process = machine.Process(),
            Certificates = CertificateReport.Read("peer", replica.Options.PeerTls),
            ElectionTimeoutMilliseconds = replica.Options.ElectionTimeout.TotalMilliseconds,
            PreferredDatacenters = inForce.PreferredDatacenters,
            Settings = OwnSettings.Of(inForce),
            Load = replica.Load,
            RepairedRecords = damage.Repaired,
            LostValues = damage.NamesOf(isHistory: false),
            LostHistory = damage.NamesOf(isHistory: true),
            Port = Port?.Examine(),
        };
    }
}
