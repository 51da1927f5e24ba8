using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>A configuration that the leader should propose, with an explanation for the log.</summary>
internal sealed record ProposedChange(Configuration Configuration, string What);

/// <summary>
/// Decides the steps by which a member that has lost its data directory comes back. It is added as a learner under a
/// new id, catches up, and then takes the place of its predecessor as a voter or standby (rule E1).
/// </summary>
/// <remarks>
/// The result depends only on the arguments, and the core allows only one change at a time (rule E4). The delays of the
/// <see cref="Autopilot"/> do not apply, because the role and the datacenter stay the same, and so the cluster survives
/// the same failures.
/// </remarks>
internal static class Replacement
{
    /// <summary>
    /// How long a learner may be silent, while its predecessor is heard again, before it is removed, in nanoseconds.
    /// </summary>
    public const long LearnerTimeout = 60_000_000_000;

    /// <summary>
    /// The number of entries that a learner may still lack when it takes the place of the member that it replaces.
    /// About that many are replicated in the time that the change takes.
    /// </summary>
    public const long CaughtUp = 1_000;

    /// <summary>
    /// Returns the next change to propose so that a member with a new data directory replaces its predecessor, or null
    /// if there is none now.
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="newcomers">The new directories that wait to replace the member of their name.</param>
    /// <param name="peers">What the leader knows of the other members.</param>
    /// <param name="self">The leader's id.</param>
    /// <param name="lastIndex">The last index of the leader's log.</param>
    /// <param name="silence">How long the member that had the name before must have been silent, in
    /// nanoseconds.</param>
    /// <param name="now">The current time.</param>
    public static ProposedChange? Next(
        Configuration current,
        IReadOnlyList<Member> newcomers,
        IReadOnlyList<PeerView> peers,
        MemberId self,
        long lastIndex,
        long silence,
        long now
    )
    {
        if (current.IsJoint)
        {
            return null;
        }

        foreach (Member learner in current.Members)
        {
            if (
                learner.Role == MemberRole.Learner
                && Predecessor(current, learner) is { } predecessor
                && (Promote(learner, predecessor) ?? GiveUp(learner, predecessor)) is { } change
            )
            {
                return change;
            }
        }

        foreach (Member newcomer in newcomers)
        {
            if (current.Find(newcomer.Id) is not null)
            {
                continue;
            }

            if (Predecessor(current, newcomer) is { } predecessor)
            {
                // Check the limits, because two newcomers may have come for the last free place (rule E11).
                ProposedChange takeIn = TakeIn(current, newcomer, predecessor);
                if (IsSilent(predecessor.Id, silence) && ConfigurationLimits.Exceeded(takeIn.Configuration) is null)
                {
                    return takeIn;
                }
            }
            else if (current.Members.FirstOrDefault(m => m.Name == newcomer.Name) is { Incarnation: not 0 } copying)
            {
                if (IsSilent(copying.Id, silence))
                {
                    return BeginAgain(current, newcomer, copying);
                }
            }
        }

        return null;

        ProposedChange? Promote(Member learner, Member predecessor) =>
            IsSilent(predecessor.Id, silence) && !IsSilent(learner.Id, silence) && HasCaughtUp(learner.Id)
                ? new(
                    With(
                        current,
                        m => m.Id != predecessor.Id,
                        learner with
                        {
                            Role = predecessor.Role,
                            IsStandIn = predecessor.IsStandIn,
                        }
                    ),
                    $"{learner.Name} ({learner.Id}) has caught up and takes the place of {predecessor.Id} as {predecessor.Role}"
                )
                : null;

        ProposedChange? GiveUp(Member learner, Member predecessor) =>
            IsSilent(learner.Id, LearnerTimeout) && !IsSilent(predecessor.Id, silence)
                ? new(
                    With(current, m => m.Id != learner.Id, null),
                    $"{learner.Name} ({learner.Id}) is gone, and {predecessor.Id}, whose place it was to take, is back: the learner is removed"
                )
                : null;

        bool IsSilent(MemberId id, long since) => id != self && now - HeardAt(id) >= since;

        long HeardAt(MemberId id) => Find(id)?.LastHeard ?? now;

        bool HasCaughtUp(MemberId id) => Find(id) is { Replicating: true } peer && peer.Match + CaughtUp >= lastIndex;

        PeerView? Find(MemberId id)
        {
            foreach (PeerView peer in peers)
            {
                if (peer.Id == id)
                {
                    return peer;
                }
            }

            return null;
        }
    }

    /// <summary>
    /// Returns the change that adds a newcomer as a learner. If another learner has the same name, its directory was
    /// emptied again before it had caught up. That learner is removed at once, because it counts for no quorum.
    /// </summary>
    private static ProposedChange TakeIn(Configuration current, Member newcomer, Member predecessor) =>
        new(
            With(
                current,
                m => m.Role != MemberRole.Learner || m.Name != newcomer.Name,
                newcomer with
                {
                    Role = MemberRole.Learner,
                    Datacenter = predecessor.Datacenter,
                }
            ),
            $"{newcomer.Name} has come with another data directory: it is taken in as a learner ({newcomer.Id}) to take the place of {predecessor.Id}"
        );

    /// <summary>
    /// Returns the change that replaces a member which lost its directory before it became a voter or a standby. It
    /// counts for no quorum, so the new directory takes its place at once. This is not used for an added member that
    /// has had no directory yet, because the first directory that comes simply takes its id.
    /// </summary>
    private static ProposedChange BeginAgain(Configuration current, Member newcomer, Member copying) =>
        new(
            With(
                current,
                m => m.Id != copying.Id,
                newcomer with
                {
                    Role = copying.Role,
                    Datacenter = copying.Datacenter,
                }
            ),
            $"{newcomer.Name} has come with another data directory before it had caught up: it begins again as {newcomer.Id}, in place of {copying.Id}"
        );

    /// <summary>
    /// Returns the member whose place the successor takes, which is the voter or standby of the same name, or null.
    /// </summary>
    public static Member? Predecessor(Configuration current, Member successor) =>
        current.Members.FirstOrDefault(m =>
            m.Name == successor.Name && m.Id != successor.Id && (m.Role == MemberRole.Voter || m.Role.IsStandby())
        );

    private static Configuration With(Configuration before, Func<Member, bool> stays, Member? added)
    {
        IEnumerable<Member> members = before.Members.Where(m => stays(m) && m.Id != added?.Id);
        return before with { Members = [.. (added is null ? members : members.Append(added)).OrderBy(m => m.Id)] };
    }
}
