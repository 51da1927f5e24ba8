using Loom.Raft.Model;
using Loom.Raft.Quorums;

namespace Loom.Raft.Consensus.Membership;

/// <summary>
/// How the voters change (E4, thesis 4.3). With the same voters a configuration is appended as it is. Otherwise the
/// joint one comes first: two majorities, of the voters before and of those after, decide until it is committed; then
/// the leader leaves it by itself. Directly, {a, b, c} to {d, b, c}, the old majority {a, b} and the new one {d, c}
/// would decide without each other.
/// </summary>
internal static class JointConsensus
{
    /// <summary>
    /// What to append in order to come from one configuration to another, or null: this change is none that can be
    /// made.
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

    /// <summary>The configuration itself where the voters and the goal stay, else the joint one that leads to it.</summary>
    public static Configuration Through(Configuration current, Configuration wanted) =>
        wanted.Voters.SequenceEqual(current.Voters) && !IsOtherGoal(current, wanted)
            ? wanted
            : wanted with
            {
                OutgoingVoters = [.. current.Voters],
            };

    /// <summary>
    /// The configuration that a joint one leads to: voters that leave are not among its members any more.
    /// </summary>
    public static Configuration Left(Configuration joint) => joint with { OutgoingVoters = [] };

    /// <summary>
    /// With all of its members alive. A cluster without voters, or one whose goal its voters cannot meet, would never
    /// decide anything again, not even to go back.
    /// </summary>
    public static bool CanCommit(Configuration configuration) => new CommitQuorum(configuration).IsReachedWithout([]);

    /// <summary>E13: the goal changes only while the voters stay.</summary>
    private static bool MayHaveGoal(Configuration current, Configuration wanted) =>
        wanted.Goal == current.Goal || wanted.Voters.SequenceEqual(current.Voters);

    /// <summary>
    /// Without a joint step, one datacenter could drop the goal alone. A survivor in the other one would not know, and
    /// a recovery from it would report that no acknowledged write is lost.
    /// </summary>
    private static bool IsOtherGoal(Configuration current, Configuration wanted) => wanted.Goal != current.Goal;
}
