using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus.Membership;

/// <summary>
/// Works out the configurations through which the voters can change safely (rule E4, and section 4.3 of the Raft
/// thesis).
/// </summary>
/// <remarks>
/// <para>Members learn of a change at different times. In a direct change from <c>a, b, c</c> to <c>d, b, c</c>, the
/// old majority <c>a, b</c> and the new majority <c>d, c</c> could each decide without the other.</para>
/// <para>So a <i>joint</i> configuration comes first, which needs a majority of the old voters and one of the new. Once
/// it is committed, the leader appends the final one by itself. A change that keeps the voters and the placement goal
/// needs no such step.</para>
/// </remarks>
internal static class JointConsensus
{
    /// <summary>
    /// Returns the configuration to append in order to get from the current one to the wanted one, or null if that
    /// change is not allowed.
    /// </summary>
    public static Configuration? Towards(Configuration current, Configuration wanted)
    {
        if (current.IsJoint || wanted.IsJoint || !MayHaveGoal(current, wanted) || !CanCommit(wanted))
        {
            return null;
        }
        Configuration next = Through(current, wanted);
        return ConfigurationLimits.Exceeded(next) is null ? next : null;
    }

    /// <summary>
    /// Returns the wanted configuration itself if the voters and the goal stay the same, or else the joint one that
    /// leads to it.
    /// </summary>
    public static Configuration Through(Configuration current, Configuration wanted) =>
        wanted.Voters.SequenceEqual(current.Voters) && !IsOtherGoal(current, wanted)
            ? wanted
            : wanted with
            {
                OutgoingVoters = [.. current.Voters],
                Removed = [.. current.Members.Where(member => wanted.Find(member.Id) is null)],
            };

    /// <summary>
    /// Returns the final configuration that a joint one leads to. The leaving voters have no part in it.
    /// </summary>
    public static Configuration Left(Configuration joint) => joint with { OutgoingVoters = [], Removed = [] };

    /// <summary>
    /// Returns whether this configuration could commit an entry if all its members were up. It could not without
    /// voters, or if the goal is two datacenters and all voters are in one. The leader must refuse such a change,
    /// because undoing it would also need a commit.
    /// </summary>
    public static bool CanCommit(Configuration configuration) => new CommitQuorum(configuration).IsReachedWithout([]);

    /// <summary>
    /// Returns false if a change has both another placement goal and other voters, which is not allowed (rule E13).
    /// </summary>
    private static bool MayHaveGoal(Configuration current, Configuration wanted) =>
        wanted.Goal == current.Goal || wanted.Voters.SequenceEqual(current.Voters);

    /// <summary>
    /// Returns whether the placement goal changes, which needs a joint step too. Without one, a datacenter could drop
    /// the goal alone. A survivor in the other datacenter would not know, and a recovery from it would wrongly report
    /// that no acknowledged write is lost.
    /// </summary>
    private static bool IsOtherGoal(Configuration current, Configuration wanted) => wanted.Goal != current.Goal;
}
