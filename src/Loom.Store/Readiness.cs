using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Model;

namespace Loom;

/// <summary>
/// Says what a replica knows by itself about its readiness (rule N7). Each method returns a reason, or null.
/// </summary>
/// <remarks>
/// Nothing here asks another member. That suffices for the hello of a client, which compares its servers by itself. A
/// load balancer does not compare, so <see cref="ReadinessProbe"/> does it for the probes.
/// </remarks>
internal static class Readiness
{
    public const string NoLeader =
        "No leader with a quorum is known: writes and linearizable reads wait; local reads work.";

    private static readonly byte[] AnyKey = [0];

    /// <summary>Returns why this replica should get no calls, however the other servers are, or null.</summary>
    public static string? Refusal(ILoomReplica store, bool isStopping)
    {
        if (isStopping)
        {
            return "This member is stopping.";
        }

        if ((store.WhyNotOpen() ?? (store as LoomStore)?.Awaited) is { } awaited)
        {
            return awaited;
        }

        RaftNodeStatus raft = store.Status.Raft;
        if (QuorumRefusal(raft) is { } alone)
        {
            return alone;
        }

        if (raft.IsCutOff)
        {
            return WhyAlone(raft);
        }

        if (ReadRefusal(store) is { } unread)
        {
            return raft.Problem ?? unread;
        }

        // An orchestrator may restart a member that is ready, and this one may hold the last copy of the data.
        if (raft.HasLostFiles)
        {
            return raft.Stall;
        }

        return store.IsImporting() ? NodeErrors.ImportRuns : null;
    }

    /// <summary>
    /// Returns why writes wait on this replica, or null. A wait for the quorum does not count, because writes through
    /// any other server need the same quorum.
    /// </summary>
    public static string? OwnStall(RaftNodeStatus raft) =>
        raft.LogPause ?? raft.ApplyPause ?? (raft.Wait?.Cause == StallCause.Quorum ? null : raft.Stall);

    /// <summary>
    /// Returns why this member is not part of a working cluster, or null. An election does not count, because it
    /// affects all members, so a caller would gain nothing by leaving.
    /// </summary>
    public static string? QuorumRefusal(RaftNodeStatus raft) =>
        raft switch
        {
            { Failure: { } failure } => $"This member failed: {failure}",
            { Role: ReplicaRole.Forming or ReplicaRole.Stopped or ReplicaRole.Failed } => raft.Problem
                ?? $"This member is {ReplicaRoleText.Of(raft.Role)}.",
            { OtherCluster: { } other } => other,
            { NoQuorum: true } => WhyAlone(raft),
            _ => null,
        };

    /// <summary>
    /// Returns why there is no leader. It names a hanging disk, because a member whose disk hangs cannot vote.
    /// </summary>
    private static string WhyAlone(RaftNodeStatus raft) =>
        raft.Problem ?? (raft is { Wait.Cause: StallCause.Disk, Stall: { } disk } ? $"{NoLeader} {disk}" : NoLeader);

    /// <summary>
    /// Returns why a local read fails, or null. A member may know its leader and still wait for a state, or have a
    /// wrong one.
    /// </summary>
    public static string? ReadRefusal(ILoomReplica store)
    {
        if (store.WhyNotOpen() is { } opening)
        {
            return opening;
        }

        try
        {
            _ = store.Get(AnyKey);
            return null;
        }
        catch (Exception exception) when (exception is LoomException or ObjectDisposedException)
        {
            return exception.Message;
        }
    }
}
