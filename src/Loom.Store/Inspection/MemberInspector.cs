using System.Globalization;
using System.Reflection;
using System.Text.Json;
using Loom.Raft;
using Loom.Store.Diagnostics;
using Loom.Store.Model;

namespace Loom.Store.Inspection;

/// <summary>
/// Serves the doctor's requests for this member, until it is disposed of. It only measures: <c>loom doctor</c> evaluates.
/// It needs no leader, and changes nothing.
/// </summary>
internal sealed class MemberInspector : IDisposable
{
    private readonly IRaftNode node;
    private readonly LoomOptions options;
    private readonly Func<LoomStatus> status;
    private readonly Func<bool?> usersEnabled;
    private readonly Func<(DateTimeOffset? Last, string? Problem)> backups;
    private readonly Func<LoadReport> load;
    private readonly Func<string?> damage;
    private readonly FlushTimes flushes;
    private readonly LinkProbe probe;
    private readonly OwnMachine machine;
    private readonly IDisposable[] responses;

    /// <param name="node">The member.</param>
    /// <param name="options">Copied and checked by the caller.</param>
    /// <param name="status">The replica's.</param>
    /// <param name="usersEnabled">Null: the replica has no state yet.</param>
    /// <param name="backups">When the newest scheduled backup began, and why they fail.</param>
    /// <param name="load">The reads and writes of the last minute.</param>
    /// <param name="damage">What was found damaged in the record files; null: nothing.</param>
    public MemberInspector(
        IRaftNode node,
        LoomOptions options,
        Func<LoomStatus> status,
        Func<bool?> usersEnabled,
        Func<(DateTimeOffset? Last, string? Problem)> backups,
        Func<LoadReport> load,
        Func<string?> damage
    )
    {
        (this.backups, this.load, this.damage) = (backups, load, damage);
        (this.node, this.options, this.status, this.usersEnabled) = (node, options, status, usersEnabled);
        flushes = new FlushTimes(options.DataDirectory);
        probe = new LinkProbe(node);
        machine = new OwnMachine(options);
        responses =
        [
            node.Rpc.Handle(DoctorRpc.Probe, (_, _) => ValueTask.FromResult(probe.Respond())),
            node.Rpc.Handle(DoctorRpc.Member, RespondAsync),
        ];
    }

    public static string Version { get; } =
        typeof(MemberInspector)
            .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
            ?.InformationalVersion
        ?? "";

    public void Dispose()
    {
        Array.ForEach(responses, response => response.Dispose());
        flushes.Dispose();
    }

    private async ValueTask<byte[]> RespondAsync(ReadOnlyMemory<byte> request, CancellationToken stop)
    {
        TimeSpan wait = DoctorRpc.Wait(request.Span);
        Task<LinkReport[]> links = Task.WhenAll(
            node.Status.Peers.Select(peer => probe.MeasureAsync(peer.Id, wait, stop))
        );
        Task<(DiskReport?, string?)> disk = machine.DiskAsync(wait * 0.75, stop);
        LoomOptions inForce = SharedSetting.InForce(node.Configuration, options);
        MemberReport facts = new()
        {
            Version = Version,
            Process = machine.Process(),
            Certificates = CertificateReport.Read("peer", options.PeerTls),
            ElectionTimeoutMilliseconds = options.ElectionTimeout.TotalMilliseconds,
            PreferredDatacenters = inForce.PreferredDatacenters,
            Settings = OwnSettings.Of(inForce),
            Load = load(),
            RecordDamage = damage(),
            Links = await links.ConfigureAwait(false),
        };
        (facts.Disk, facts.DiskProblem) = await disk.ConfigureAwait(false);
        (facts.LastBackup, facts.BackupProblem) = backups();
        (facts.Flushes, facts.FlushMilliseconds) = flushes.Recent();
        LoomStatus now = status();
        facts.Status = Describe(now, usersEnabled());
        facts.OpenPeerUrls = OwnSettings.OpenPeerUrls(options, now);
        facts.IsImporting = now.Warnings.Contains(NodeErrors.ImportRuns);
        facts.Time = DateTimeOffset.UtcNow;
        return JsonSerializer.SerializeToUtf8Bytes(facts, ReportJson.Default.MemberReport);
    }

    private static StatusReport Describe(LoomStatus status, bool? usersEnabled)
    {
        RaftNodeStatus raft = status.Raft;
        return new StatusReport
        {
            Role = NodeRoleText.Of(raft.Role),
            Term = raft.Term,
            HasLeader = !raft.Leader.IsNone && !raft.NoQuorum,
            NoQuorum = raft.NoQuorum,
            LastIndex = raft.LastIndex,
            CommitIndex = raft.CommitIndex,
            AppliedIndex = raft.AppliedIndex,
            CheckpointIndex = raft.CheckpointIndex,
            ApplyHash = raft.ApplyHash.ToString("x32", CultureInfo.InvariantCulture),
            Revision = status.Revision.Number,
            CompactRevision = status.CompactRevision.Number,
            Epoch = status.Epoch,
            FeatureLevel = raft.FeatureLevel,
            ReadLeaseMilliseconds = status.Configuration.ReadLeaseDuration.TotalMilliseconds,
            HoldsReadLease = raft.HoldsReadLease,
            Keys = status.Keys,
            Versions = status.Versions,
            Watches = status.Watches,
            Observers = raft.Observers,
            LogBytes = raft.LogBytes,
            SizeInUseBytes = status.SizeInUseBytes,
            QuotaBytes = status.QuotaBytes,
            Alarms = Kinds(status.Alarms),
            OwnAlarms = Kinds(status.Alarms.Where(alarm => alarm.Member == raft.MemberId)),
            UsersEnabled = usersEnabled,
            CopiesData = raft.Snapshot is not null,
            DiffersAt = Math.Max(raft.QuarantinedAt, raft.StatesDifferAt),
            Pause = raft.LogPause ?? raft.ApplyPause,
            Failure = raft.Failure,
            Placement = status.Placement,
        };
    }

    private static string[] Kinds(IEnumerable<Alarm> alarms) =>
        [.. alarms.Select(alarm => alarm.Kind.ToString().ToUpperInvariant()).Distinct(StringComparer.Ordinal)];
}
