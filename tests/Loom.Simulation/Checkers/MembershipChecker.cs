using Loom.Raft;
using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Topology;
using Loom.Simulation.Engine;

namespace Loom.Simulation.Checkers;

/// <summary>
/// The committed configurations, in order, and what the callers were told of their changes (E1, E4). Each configuration
/// follows from the one before it; an id has one life; a change that was acknowledged stands, and one that was refused
/// is never made.
/// </summary>
internal sealed class MembershipChecker(Configuration initial)
{
    private readonly List<ConfigurationAt> committed = [new ConfigurationAt(0, initial)];
    private readonly SortedSet<MemberId> gone = [];
    private readonly SortedSet<MemberId> refused = [];
    private readonly SortedSet<MemberId> unwanted = [];
    private readonly Dictionary<(MemberId From, MemberId To, long Term, ulong Tag), MembershipOutcome> decided = [];

    public ConfigurationAt Newest => committed[^1];

    /// <summary>A configuration is committed for the first time.</summary>
    /// <param name="next">It.</param>
    /// <param name="logOf">The indexes of the configurations in a member's log; null: not known.</param>
    public void Committed(ConfigurationAt next, Func<MemberId, IReadOnlyList<long>?> logOf)
    {
        Configuration before = Newest.Configuration;
        if (!Follows(before, next.Configuration))
        {
            throw new SimulationFailure(
                "configuration-skipped",
                $"the configuration of {next.Index} does not follow from that of {Newest.Index}, the last that was committed (E4): "
                    + $"{Text(before)}, then {Text(next.Configuration)}"
            );
        }

        if (next.Configuration.FeatureLevel < before.FeatureLevel)
        {
            throw new SimulationFailure("level-falls", $"the feature level falls at {next.Index} (0030)");
        }

        foreach (Member member in next.Configuration.Members)
        {
            if (gone.Contains(member.Id))
            {
                throw new SimulationFailure(
                    "id-returned",
                    $"{member.Name} ({member.Id}) was removed, and has come back under its id at {next.Index} (E1): "
                        + $"{Text(before)}, then {Text(next.Configuration)}"
                );
            }

            if (refused.Contains(member.Id))
            {
                throw new SimulationFailure(
                    "refused-and-done",
                    $"the caller was told that {member.Name} ({member.Id}) is not added, and it is added at {next.Index}"
                );
            }

            if (member is { Role: MemberRole.Voter, Incarnation: 0 })
            {
                throw new SimulationFailure(
                    "unpinned-voter",
                    $"{member.Name} ({member.Id}) is a voter from {next.Index} on, and no directory ever came for it (E4)"
                );
            }
        }

        CheckPins(next);
        CheckAddresses(next);
        CheckLeavers(before, next);
        gone.UnionWith(
            before
                .Members.Where(m => next.Configuration.Find(m.Id) is null && !MayComeAgain(m, logOf(m.Id)))
                .Select(m => m.Id)
        );
        committed.Add(next);
    }

    /// <summary>
    /// A newcomer is removed before its log said that it is a member. Its id is made of its directory, so no other one
    /// can bring it, and that directory holds all that it has promised.
    /// </summary>
    private bool MayComeAgain(Member removed, IReadOnlyList<long>? log) =>
        removed.Id == InitialConfiguration.RejoinIdOf("simulation", removed.Name, removed.Incarnation)
        && log is not null
        && !committed.Exists(at => at.Configuration.Find(removed.Id) is not null && log.Contains(at.Index));

    /// <summary>A caller asks for a change.</summary>
    public void Asked(MembershipChange change) =>
        unwanted.UnionWith(change.Steps.Where(s => s.Kind == MemberStepKind.Remove).Select(s => s.Id));

    /// <summary>
    /// A member answers a change that another one has sent to it. Only the leader of that term decides, and only once.
    /// </summary>
    public void Decided(ForwardChangeOutcome response, bool leads)
    {
        if (response.Outcome.Error == RaftErrorCode.NotLeader)
        {
            return;
        }

        if (decided.TryGetValue((response.From, response.To, response.Term, response.Tag), out MembershipOutcome first))
        {
            if (first != response.Outcome)
            {
                throw new SimulationFailure(
                    "two-answers",
                    $"{response.From} answers {response.To} with {response.Outcome}, and before with {first}"
                );
            }

            return;
        }

        if (!leads)
        {
            throw new SimulationFailure(
                "decided-by-follower",
                $"{response.From} does not lead term {response.Term} and decides a change of the members: {response.Outcome}"
            );
        }

        decided.Add((response.From, response.To, response.Term, response.Tag), response.Outcome);
    }

    /// <summary>A caller has its response.</summary>
    public void Answered(MembershipChange change, MembershipOutcome outcome)
    {
        if (outcome.Succeeded)
        {
            CheckStands(change, outcome.Index);
        }
        else if (outcome.Refusal != 0)
        {
            foreach (MemberStep step in change.Steps.Where(s => s.Kind == MemberStepKind.Add))
            {
                refused.Add(step.Id);
                if (committed.Exists(at => at.Configuration.Find(step.Id) is not null))
                {
                    throw new SimulationFailure(
                        "refused-and-done",
                        $"the caller is told that {step.Id} is not added ({outcome.Reason}), and it was added"
                    );
                }
            }
        }
    }

    /// <summary>Without a reason, no change lowers what may be lost of a healthy cluster (E7).</summary>
    public void CheckTolerance(Configuration before, long index)
    {
        Configuration after = committed.Find(c => c.Index == index).Configuration;
        if (PlacementProof.Of(after).ToleratesLessThan(PlacementProof.Of(before)))
        {
            throw new SimulationFailure(
                "tolerates-less",
                $"a change without a reason lowers what may be lost (E7): {Text(before)}, then {Text(after)}"
            );
        }
    }

    /// <summary>An id keeps its directory for ever (E1).</summary>
    private void CheckPins(ConfigurationAt next)
    {
        foreach (Member member in next.Configuration.Members)
        {
            Member? last = committed.Select(at => at.Configuration.Find(member.Id)).LastOrDefault(m => m is not null);
            if (last is { Incarnation: not 0 } && last.Incarnation != member.Incarnation)
            {
                throw new SimulationFailure(
                    "id-with-two-disks",
                    $"{member.Name} ({member.Id}) had the directory {last.Incarnation:x}, and has {member.Incarnation:x} from {next.Index} on (E1)"
                );
            }
        }
    }

    /// <summary>No two members are at one address; a lost directory and its successor are one member (E1).</summary>
    private static void CheckAddresses(ConfigurationAt at)
    {
        SortedDictionary<string, string> names = new(StringComparer.Ordinal);
        foreach (Member member in at.Configuration.Members.Where(m => m.Name.Length > 0))
        {
            foreach (string url in member.PeerUrls)
            {
                if (!names.TryAdd(url, member.Name) && names[url] != member.Name)
                {
                    throw new SimulationFailure(
                        "one-address-for-two",
                        $"{names[url]} and {member.Name} are both at {url} from {at.Index} on (0028)"
                    );
                }
            }
        }
    }

    /// <summary>Who leaves was to be removed, or another directory has its name (E1).</summary>
    private void CheckLeavers(Configuration before, ConfigurationAt next)
    {
        foreach (Member member in before.Members.Where(m => next.Configuration.Find(m.Id) is null))
        {
            if (!unwanted.Contains(member.Id) && next.Configuration.Members.All(m => m.Name != member.Name))
            {
                throw new SimulationFailure(
                    "member-lost",
                    $"{member.Name} ({member.Id}) is no member any more from {next.Index} on, and no caller asked for that (E4)"
                );
            }
        }
    }

    private void CheckStands(MembershipChange change, long index)
    {
        Configuration? at = committed.Find(c => c.Index == index).Configuration;
        if (
            at is null
            || !change.Steps.All(step => Stands(at, step))
            || (change.Setting is (string name, string value) && at.Setting(name) != value)
        )
        {
            throw new SimulationFailure(
                "change-lost",
                $"the caller is told that its change stands at {index}: "
                    + (at is null ? "no configuration was committed there" : Text(at))
            );
        }
    }

    private static bool Stands(Configuration at, MemberStep step) =>
        step.Kind switch
        {
            MemberStepKind.Add => at.Find(step.Id) is not null,
            MemberStepKind.Remove => at.Find(step.Id) is null,
            MemberStepKind.Promote => at.Find(step.Id)?.Role == MemberRole.Voter,
            MemberStepKind.Demote => at.Find(step.Id)?.Role == MemberRole.Standby,
            _ => at.Find(step.Id)?.PeerUrls.SequenceEqual(step.PeerUrls) == true,
        };

    /// <summary>Other voters or another goal only through a joint configuration, which is left to where it leads.</summary>
    private static bool Follows(Configuration before, Configuration next) =>
        before.IsJoint ? ConfigurationCodec.AreEqual(next, JointConsensus.Left(before))
        : next.IsJoint ? next.OutgoingVoters.SequenceEqual(before.Voters)
        : next.Voters.SequenceEqual(before.Voters) && next.Goal == before.Goal;

    public static string Text(Configuration configuration) =>
        string.Join(' ', configuration.Members.Select(m => $"{m.Name}:{m.Id}:{m.Role}"))
        + (configuration.IsJoint ? $" leaving {string.Join(' ', configuration.OutgoingVoters)}" : "");
}
