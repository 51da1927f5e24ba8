using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>The round trip from this member to a quorum that survives its leader.</summary>
internal static class QuorumRoundTrip
{
    /// <summary>This member has no measured link to such a quorum.</summary>
    public const long Unknown = long.MaxValue;

    /// <summary>In ns. A datacenter dies as a whole, so the leader's own counts only where no quorum is left without it.</summary>
    public static long Of(CoreState state)
    {
        string? datacenter = state.Quorum.Configuration.Find(state.Leader)?.Datacenter;
        long outside = Without(state, datacenter);
        return outside == Unknown && datacenter is not null ? Without(state, null) : outside;
    }

    private static long Without(CoreState state, string? datacenter)
    {
        CommitQuorum quorum = state.Quorum;
        Span<long> nearness = stackalloc long[quorum.Count];
        for (int i = 0; i < nearness.Length; i++)
        {
            MemberId id = quorum.Ids[i];
            bool isLost =
                !quorum.IsVoter(i)
                || id == state.Leader
                || (datacenter is not null && quorum.Configuration.Find(id)?.Datacenter == datacenter);
            nearness[i] =
                id == state.Self ? 0
                : isLost ? -Unknown
                : -state.Options.RoundTripTo(id);
        }

        return -Math.Max(quorum.Reached(nearness), -Unknown);
    }
}
