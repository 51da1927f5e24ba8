using System.Globalization;
using Loom.Raft.Consensus.Membership;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// The result of planning a change: the configuration to which it leads, or the reason why it is refused.
/// </summary>
/// <param name="Wanted">The configuration after the change, or null if the change is refused. It equals the present one
/// if nothing is left to do.</param>
/// <param name="Refusal">The kind of refusal, if the change is refused.</param>
/// <param name="Reason">The refusal as a sentence, which names the member and the remedy.</param>
internal readonly record struct PlannedChange(Configuration? Wanted, MembershipRefusal Refusal, string Reason)
{
    /// <summary>The caller's reason for accepting the risk of this change, or null if the change has no risk.</summary>
    public string? AcceptedRisk { get; init; }

    public static PlannedChange To(Configuration wanted) => new(wanted, default, "");

    public static PlannedChange Refused(MembershipRefusal refusal, string reason) => new(null, refusal, reason);

    /// <summary>
    /// Returns this change if it is safe, or a refusal if the cluster would survive fewer failures afterwards (rule
    /// E7), or if one datacenter could then acknowledge writes alone (rule E10).
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="missing">The members on which the leader cannot rely now.</param>
    /// <param name="acceptRisk">The caller's reason for accepting such a risk, or null.</param>
    public PlannedChange Prove(Configuration current, IReadOnlyCollection<MemberId> missing, string? acceptRisk)
    {
        if (Wanted is null)
        {
            return this;
        }

        if (Wanted.Goal != current.Goal)
        {
            return SettingPlan.ProveGoal(current, Wanted, missing, acceptRisk);
        }

        if (JoiningProof.SpreadLoss(current, Wanted) is { } never)
        {
            return Refused(MembershipRefusal.QuorumInOneDatacenter, never);
        }

        string? sole = QuorumSpread.LostTo(current, Wanted);
        if (sole is not null && (string.IsNullOrWhiteSpace(acceptRisk) || acceptRisk == MembershipChange.EtcdReason))
        {
            return Refused(
                MembershipRefusal.QuorumInOneDatacenter,
                $"{QuorumSpread.Risk(sole)}; change other members in the same step, or {ChangeProof.WayToAccept}"
            );
        }

        string? later = JoiningProof.Loss(current, Wanted, missing);
        if (later is not null && string.IsNullOrWhiteSpace(acceptRisk))
        {
            return Refused(MembershipRefusal.LessTolerance, later);
        }

        if (Wanted.Voters.SequenceEqual(current.Voters))
        {
            return later is null ? this : this with { AcceptedRisk = acceptRisk };
        }

        ChangeProof proof = new(current, Wanted, missing);
        return proof.Refusal(acceptRisk) is { } reason
            ? Refused(proof.StopsWrites ? MembershipRefusal.NoQuorumLeft : MembershipRefusal.LessTolerance, reason)
            : this with
            {
                AcceptedRisk = proof.ToleratesLess || later is not null || sole is not null ? acceptRisk : null,
            };
    }
}

/// <summary>
/// Computes the configuration to which a <see cref="MembershipChange"/> leads, or the reason to refuse it (rule E4).
/// </summary>
/// <remarks>
/// The result depends only on the arguments: the leader passes the configuration in force, and what it knows of the
/// members. A step that is already done changes nothing, so a caller that did not hear the outcome can retry.
/// </remarks>
/// <param name="current">The configuration in force. It is not joint.</param>
/// <param name="isInStep">Returns whether a member holds nearly all of the leader's log.</param>
internal sealed class MembershipPlan(Configuration current, Func<MemberId, bool> isInStep)
{
    // Names and URLs are bounded, because every handshake carries all members, and a member that cannot connect can no
    // longer be fixed.
    private const int MaxName = 128;
    private const int MaxUrls = 8;
    private const int MaxUrl = 512;

    private readonly SortedDictionary<MemberId, Member> members = new(current.Members.ToDictionary(m => m.Id));

    /// <summary>
    /// A function that returns whether no member has heard the given one for a while. By default all members count as
    /// alive.
    /// </summary>
    public Func<MemberId, bool> IsDead { get; init; } = static _ => false;

    /// <summary>
    /// Returns a refusal if the change names a member that the cluster does not have, and otherwise null. It is called
    /// only once, at the start, because later a member may be absent since this very change has removed it.
    /// </summary>
    public static PlannedChange? UnknownOf(Configuration current, MembershipChange change) =>
        change.Steps.FirstOrDefault(step => step.Kind != MemberStepKind.Add && current.Find(step.Id) is null)
            is { } step
            ? NotFound(step.Id)
            : null;

    /// <summary>
    /// Returns the configuration to which a change of the members or of a setting leads, or the first reason to refuse
    /// it.
    /// </summary>
    public PlannedChange Apply(MembershipChange change)
    {
        if (change is { Setting: (string name, string value), Steps.Count: 0 })
        {
            return SettingPlan.Apply(current, name, value);
        }

        if (FaultOf(change) is { } error)
        {
            return PlannedChange.Refused(MembershipRefusal.Invalid, error);
        }

        // Removals go first, because a new member may take the name and the address of one that leaves.
        foreach (MemberStep step in change.Steps.OrderBy(step => step.Kind != MemberStepKind.Remove))
        {
            if (Take(step) is { } refused)
            {
                return refused;
            }
        }

        if (members.Count > 1 && members.Values.FirstOrDefault(m => m.PeerUrls.Count == 0) is { } unreachable)
        {
            return PlannedChange.Refused(
                MembershipRefusal.BadPeerUrl,
                $"{NameOf(unreachable)} has no peer URL, so other members cannot reach it; start it again with --initial-advertise-peer-urls http://HOST:2380 (LoomOptions.InitialCluster). For an application, set Loom:InitialCluster to {unreachable.Name}@{unreachable.Datacenter}=http://HOST:2380"
            );
        }

        Configuration wanted = StandIns.Settle(current, current with { Members = [.. members.Values] });
        if (ConfigurationLimits.Exceeded(JointConsensus.Through(current, wanted)) is { } excess)
        {
            return PlannedChange.Refused(MembershipRefusal.TooManyMembers, excess);
        }

        return JointConsensus.CanCommit(wanted)
            ? PlannedChange.To(wanted)
            : PlannedChange.Refused(
                MembershipRefusal.NoQuorumLeft,
                wanted.Voters.Any()
                    ? "the voters that are left could not meet the placement goal; keep voters in two datacenters"
                    : "no voter would be left; promote another member first, or in the same change"
            );
    }

    private static string? FaultOf(MembershipChange change) =>
        change.Steps.Count == 0 ? "the change has no steps"
        : change.Setting is not null ? "a setting changes alone, and not with members"
        : change.Steps.GroupBy(step => step.Id).FirstOrDefault(steps => steps.Count() > 1) is { } twice
            ? $"the change names the member {twice.Key} twice; give each member one step"
        : change.Steps.Any(step => step.Id.IsNone) ? "a step names no member"
        : change.Steps.Any(step => Math.Max(step.Name.Length, step.Datacenter.Length) > MaxName)
            ? $"a name is longer than {MaxName} characters"
        : null;

    private PlannedChange? Take(MemberStep step) =>
        step.Kind switch
        {
            MemberStepKind.Add => Add(step),
            MemberStepKind.Promote => RefuseReplacing(step.Id) ?? Promote(step.Id),
            MemberStepKind.Demote => RefuseReplacing(step.Id) ?? Demote(step.Id),
            MemberStepKind.Remove => Remove(step.Id),
            MemberStepKind.Update => Update(step),
            _ => throw new ArgumentException($"unknown step {step.Kind}", nameof(step)),
        };

    private PlannedChange? Add(MemberStep step)
    {
        if (members.ContainsKey(step.Id))
        {
            return null;
        }

        if (step.Role is not (MemberRole.Joining or MemberRole.Learner or MemberRole.Standby))
        {
            return PlannedChange.Refused(
                MembershipRefusal.Invalid,
                $"a new member cannot be a {step.Role}: it has no data yet; add it as Joining, and it becomes a voter by itself"
            );
        }

        if (step.Name.Length > 0 && members.Values.FirstOrDefault(m => m.Name == step.Name) is { } namesake)
        {
            return PlannedChange.Refused(
                MembershipRefusal.NameTaken,
                $"the cluster has a member {namesake.Name} ({namesake.Id}) already; choose another name, or remove that member first"
            );
        }

        if ((TakeAddresses(step) ?? UrlsRefused(step)) is { } refused)
        {
            return refused;
        }

        members.Add(step.Id, new Member(step.Id, 0, step.Name, step.Datacenter, step.Role, [.. step.PeerUrls], []));
        return null;
    }

    /// <summary>
    /// Removes each dead member that has one of the new member's addresses, in the same change, so that it cannot come
    /// back (rule E15). Returns a refusal if such a member must keep its address.
    /// </summary>
    private PlannedChange? TakeAddresses(MemberStep step)
    {
        foreach (Member holder in members.Values.Where(m => m.PeerUrls.Intersect(step.PeerUrls).Any()).ToArray())
        {
            if (WhyKeepsAddress(holder) is { } why)
            {
                return PlannedChange.Refused(
                    MembershipRefusal.PeerUrlTaken,
                    $"{NameOf(holder)} has the peer URL {holder.PeerUrls.Intersect(step.PeerUrls).First()}, and {why}; give each member its own, or remove {NameOf(holder)} first"
                );
            }

            _ = members.Remove(holder.Id);
        }

        return null;
    }

    private string? WhyKeepsAddress(Member holder) =>
        holder.Role == MemberRole.Voter ? "is a voter"
        : holder.Incarnation == 0 ? "may still come"
        : !IsDead(holder.Id) ? "was heard a moment ago"
        : DeadStandbys.WitnessesOf(current, holder).All(witness => IsDead(witness.Id))
            ? "may only be cut off, with its whole datacenter"
        : null;

    /// <summary>
    /// Returns a refusal if the member is a learner that replaces a lost directory (rule E1), and otherwise null. With
    /// another role it would never take its predecessor's place, and that dead member would stay in the cluster.
    /// </summary>
    private PlannedChange? RefuseReplacing(MemberId id) =>
        members.GetValueOrDefault(id) is { Role: MemberRole.Learner, Name.Length: > 0 } learner
        && Replacement.Predecessor(current, learner) is { } predecessor
        && members.ContainsKey(predecessor.Id)
            ? PlannedChange.Refused(
                MembershipRefusal.NotInStep,
                $"{learner.Name} ({learner.Id}) is replacing the lost directory of {predecessor.Id}, and takes over its role by itself; wait until loom member list shows only one {learner.Name}"
            )
            : null;

    private PlannedChange? Promote(MemberId id)
    {
        if (!members.TryGetValue(id, out Member? member))
        {
            return NotFound(id);
        }

        if (member.Role == MemberRole.Voter)
        {
            // Promoting a stand-in makes its vote permanent.
            members[id] = member with { IsStandIn = false };
            return null;
        }

        // A voter counts for the quorum at once. One that still had to copy the log would hold up every write
        // meanwhile.
        if (member.Incarnation == 0 || !isInStep(id))
        {
            return PlannedChange.Refused(
                MembershipRefusal.NotInStep,
                member.Incarnation == 0
                    ? $"{NameOf(member)} was never heard; start it first"
                    : $"{NameOf(member)} still lacks entries that the leader has; wait until loom status shows that it has caught up"
            );
        }

        members[id] = member with { Role = MemberRole.Voter };
        return null;
    }

    private PlannedChange? Demote(MemberId id)
    {
        if (!members.TryGetValue(id, out Member? member))
        {
            return NotFound(id);
        }

        members[id] = member with { Role = MemberRole.Standby, IsStandIn = false };
        return null;
    }

    private PlannedChange? Remove(MemberId id)
    {
        _ = members.Remove(id);
        return null;
    }

    private PlannedChange? Update(MemberStep step)
    {
        if (!members.TryGetValue(step.Id, out Member? member))
        {
            return NotFound(step.Id);
        }

        if (UrlsRefused(step) is { } refused)
        {
            return refused;
        }

        members[step.Id] = member with { PeerUrls = [.. step.PeerUrls] };
        return null;
    }

    private PlannedChange? UrlsRefused(MemberStep step)
    {
        if (step.PeerUrls.Count == 0)
        {
            return PlannedChange.Refused(
                MembershipRefusal.BadPeerUrl,
                "the member has no peer URL; give one such as http://10.0.0.4:2380"
            );
        }

        if (step.PeerUrls.Count > MaxUrls || step.PeerUrls.FirstOrDefault(url => !CanBeDialled(url)) is not null)
        {
            return PlannedChange.Refused(
                MembershipRefusal.BadPeerUrl,
                $"a member has at most {MaxUrls} peer URLs, each as http://HOST:PORT or https://HOST:PORT"
            );
        }

        foreach (string url in step.PeerUrls)
        {
            if (members.Values.FirstOrDefault(m => m.Id != step.Id && m.PeerUrls.Contains(url)) is { } other)
            {
                return PlannedChange.Refused(
                    MembershipRefusal.PeerUrlTaken,
                    $"{NameOf(other)} has the peer URL {url}; give each member its own"
                );
            }
        }

        return null;
    }

    /// <summary>
    /// Returns whether a peer URL is well formed. A URL that cannot be dialled would stop every member that reads it in
    /// its log.
    /// </summary>
    private static bool CanBeDialled(string url) =>
        url.Length <= MaxUrl
        && Uri.TryCreate(url, UriKind.Absolute, out Uri? uri)
        && (uri.Scheme is "http" or "https")
        && uri.AbsolutePath == "/"
        && url.TrimEnd('/')
            .EndsWith(string.Create(CultureInfo.InvariantCulture, $":{uri.Port}"), StringComparison.Ordinal);

    private static PlannedChange NotFound(MemberId id) =>
        PlannedChange.Refused(
            MembershipRefusal.NotFound,
            $"the cluster has no member {id}; loom member list shows its members"
        );

    private static string NameOf(Member member) => member.Name.Length > 0 ? member.Name : $"the new member {member.Id}";
}
