using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus;

/// <summary>Estimates how quickly this member could reach a quorum if its leader died.</summary>
internal static class QuorumRoundTrip
{
    /// <summary>The result if this member has no measured links to such a quorum.</summary>
    public const long Unknown = long.MaxValue;

    /// <summary>
    /// Returns the round trip to the nearest quorum without the leader, in ns, or <see cref="Unknown"/>. The leader's
    /// datacenter may die with it, so its other members count only if there is no quorum without them.
    /// </summary>
    public static long Of(CoreState state)
    {
        string? datacenter = state.Quorum.Configuration.Find(state.Leader)?.Datacenter;
        long outside = Without(state, datacenter);
        return outside == Unknown && datacenter is not null ? Without(state, null) : outside;
    }

    private static long Without(CoreState state, string? datacenter)
    {
        CommitQuorum quorum = state.Quorum;

        // The quorum finds the largest value that its members reach. We want the smallest, so the times are negated.
        Span<long> nearness = stackalloc long[quorum.Count];
        for (int i = 0; i < nearness.Length; i++)
        {
            MemberId id = quorum.Ids[i];
            bool isLost =
                !quorum.IsVoter(i)
                || id == state.Leader
                || (datacenter is not null && quorum.Configuration.Find(id)?.Datacenter == datacenter);
            if (id == state.Self)
            {
                nearness[i] = 0;
            }
            else
            {
                nearness[i] = isLost ? -Unknown : -state.Options.RoundTripTo(id);
            }
        }

        return -Math.Max(quorum.Reached(nearness), -Unknown);
    }
}
