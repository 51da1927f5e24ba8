using System.Globalization;
using Loom.Platform;
using Loom.Raft;
using Loom.Store.Diagnostics;

namespace Loom.Store.Inspection;

/// <summary>
/// Builds the part of a member's report that every caller of the status may see. <see cref="MemberInspector"/> adds the
/// rest.
/// </summary>
internal static class MemberReports
{
    /// <summary>Returns the report of a replica.</summary>
    /// <param name="status">The replica's status.</param>
    /// <param name="load">The replica's reads and writes in the last minute.</param>
    /// <param name="port">The member's client port, or null if it has none.</param>
    public static MemberReport Of(LoomStatus status, LoadReport load, IClientPort? port)
    {
        RaftNodeStatus raft = status.Raft;
        Configuration cluster = status.Listed;
        return new MemberReport
        {
            ClusterId = raft.ClusterId,
            HeardClusterId = raft.HeardClusterId,
            MemberId = raft.MemberId.Value,
            Name = cluster.Find(raft.MemberId)?.Name ?? "",
            Version = NodeVersion.Text,
            Role = ReplicaRoleText.Of(raft.Role),
            Term = raft.Term,
            LeaderId = raft.Leader.Value,
            NoQuorum = raft.NoQuorum,
            LastIndex = raft.LastIndex,
            CommitIndex = raft.CommitIndex,
            AppliedIndex = raft.AppliedIndex,
            ApplyHash = raft.ApplyHash.ToString("x32", CultureInfo.InvariantCulture),
            Revision = status.Revision.Number,
            CompactRevision = status.CompactRevision.Number,
            HistorySince = status.HistorySince,
            Epoch = status.Epoch,
            CopyOf = status.CopyOf == 0 ? null : $"{status.CopyOf:x}",
            FeatureLevel = cluster.FeatureLevel,
            Keys = status.KeyCount,
            LogBytes = raft.LogBytes,
            SizeBytes = status.SizeBytes,
            SizeInUseBytes = status.SizeInUseBytes,
            HistoryBytes = status.SizeInUseBytes - status.LiveBytes,
            SpareVersions = status.SpareVersions,
            CutsHistory = status.CutsHistory,
            ArchivedFrom = status.Archive?.From,
            CurrentArchive =
                status.Archive is { From: not null } archive && archive.Warning() is null ? archive.Place : null,
            IsArchiveEncrypted = status.Archive is { IsEncrypted: true },
            QuotaBytes = status.QuotaBytes,
            DiskFreeBytes = status.DiskFreeBytes,
            ReadLeaseMilliseconds = (long)cluster.ReadLeaseDuration.TotalMilliseconds,
            ReadLeasePrefixes = cluster.ReadLeaseScope,
            HoldsReadLease = raft.HoldsReadLease,
            LocalReadsLastMinute = load.LocalReads,
            LeaderReadsLastMinute = load.LeaderReads,
            Observers = raft.Observers,
            ObserverLevel = raft.ObserverLevel,
            RefusedClusterId = raft.RefusedCluster,
            IsObserver = raft.IsObserver,
            SourceId = raft.Source.Value,
            Copy = raft.Snapshot is { } copy ? new CopyReport(copy.ReceivedBytes, copy.EstimatedTotalBytes) : null,
            Failure = raft.Failure,
            Problem = raft.Problem,
            Stall = raft.Stall,
            HasLostValues = status.Damage.NamesOf(isHistory: false) is not null,
            IsDiskStalled = raft is { Stall: not null, Wait.Cause: Raft.Model.StallCause.Disk },
            ApplyLacksValue = raft.ApplyLacksData,
            DiffersAt = Math.Max(raft.QuarantinedAt, raft.StatesDifferAt),
            VersionConflict = raft.VersionConflict,
            CopiesMayBeLeft = !status.Damage.AllResponded,
            SpacePause = raft.SpacePause,
            HasLostFiles = raft.HasLostFiles,
            LacksMemory = status.LacksMemory,
            StateTooLarge = raft.StateTooLarge,
            SpaceRefusal = status.LowDiskReason,
            Warnings = [.. status.Warnings, .. port?.Warnings ?? []],
            Alarms = [.. status.Alarms.Select(Describe)],
            IsPausedAfterRestore = status.IsPausedAfterRestore,
            OtherCluster = status.Raft.OtherCluster,
            Placement = status.FaultTolerance,
            PlacementGoal = cluster.Goal == PlacementGoal.TwoDatacenters ? "two-datacenters" : "majority",
            Autopilot = raft.Autopilot,
            SuccessorId = raft.NextFailover?.Successor.Value ?? 0,
            FailoverMilliseconds = raft.NextFailover?.Pause / 1_000_000 ?? 0,
            Members = [.. cluster.Members.Select(member => Describe(member, raft, port))],
        };
    }

    private static ClusterAlarm Describe(Alarm alarm) =>
        new(alarm.Kind.ToString().ToUpperInvariant(), alarm.MemberId.Value, alarm.IsAutomatic);

    private static ClusterMember Describe(Member member, RaftNodeStatus raft, IClientPort? port)
    {
        bool self = member.Id == raft.MemberId;
        PeerStatus? peer = raft.Peers.FirstOrDefault(one => one.Id == member.Id);
        return new ClusterMember
        {
            Id = member.Id.Value,
            Name = member.Name,
            Datacenter = member.Datacenter,
            Role = member.Role.ToString().ToLowerInvariant(),
            IsStandIn = member.IsStandIn,
            Change = ClusterMember.ChangeOf(member),
            PeerUrls = member.PeerUrls,
            ClientUrls = port?.UrlsOf(member, raft) ?? member.ClientUrls,
            Connected = self || peer is { Connected: true },
            IsHeard = self || DoctorRpc.Hears(raft, member.Id),
            Trouble = peer is { Problem.Length: > 0 } ? peer.Problem : null,
            MatchIndex = peer?.Match ?? 0,
            RttMilliseconds =
                peer is { Connected: true } && double.IsFinite(peer.RttMilliseconds)
                    ? Math.Round(peer.RttMilliseconds, 3)
                    : null,
            Missing = raft.MissingVoters.Contains(member.Id),
            ProtocolVersion = self ? raft.ProtocolVersion : peer?.ProtocolVersion ?? 0,
            HoldsReadLease = self ? raft.HoldsReadLease : raft.ReadLeaseHolders.Contains(member.Id),
        };
    }
}
