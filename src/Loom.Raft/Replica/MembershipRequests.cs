using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Topology;

namespace Loom.Raft.Replica;

/// <summary>A caller's wish to change the members.</summary>
/// <param name="Change">What to do.</param>
/// <param name="Deadline">Absolute, ns.</param>
/// <param name="Caller">The driver's own; comes back with the completion.</param>
internal sealed record MembershipRequest(MembershipChange Change, long Deadline, object? Caller);

/// <summary>How it ended, for the caller.</summary>
internal readonly record struct MembershipCompletion(MembershipRequest Request, MembershipOutcome Outcome);

/// <summary>
/// Brings changes of the members to their end. The leader decides each by its own configuration
/// (<see cref="MembershipPlan"/>), proposes it, and looks again until it stands committed. Another member sends its
/// callers' changes to the leader, again and again until one responds. What was done already is not done again: the
/// configurations of the log tell.
/// </summary>
internal sealed class MembershipRequests(
    ReplicaOptions options,
    RaftCore core,
    ConsensusDriver consensus,
    VoterProbe probe,
    ApplyQueue applyQueue,
    ReplicaEffects effects
)
{
    private readonly List<Pending> callers = [];
    private readonly ForwardedChanges forwarded = new(options, core, effects);
    private readonly List<PeerView> peers = [];

    // Not from one on: the leader may still work on what a former process of this member has asked for.
    private ulong lastTag = FirstTag(options);
    private long tickAt;

    /// <summary>When to look again; long.MaxValue: nothing is under way.</summary>
    public long NextDeadline => callers.Count == 0 && forwarded.AreNone ? long.MaxValue : tickAt;

    /// <summary>A caller on this member. It has made sure that this replica knows the newest configuration.</summary>
    public void Submit(long now, MembershipRequest request, RaftErrorCode refusal)
    {
        if (refusal != 0)
        {
            effects.Changes.Add(new MembershipCompletion(request, new MembershipOutcome(refusal)));
            return;
        }

        // Later, a member that is gone is one that this very change has removed. A change that is not committed may still
        // be lost, and a member with it, or come back with it.
        ConfigurationAt committed = core.Configurations.Last(at => at.Index <= core.Commit);
        if (
            MembershipPlan.UnknownOf(core.Configuration, request.Change) is { } unknown
            && MembershipPlan.UnknownOf(committed.Configuration, request.Change) is not null
        )
        {
            effects.Changes.Add(
                new MembershipCompletion(request, new MembershipOutcome(0, unknown.Refusal, unknown.Reason))
            );
            return;
        }

        callers.Add(new Pending(request, ++lastTag, committed.Index));
        tickAt = now;
    }

    /// <summary>Another member's caller, here on the leader.</summary>
    public void Take(long now, ForwardChange message)
    {
        forwarded.Take(now, message);
        tickAt = now;
    }

    /// <summary>The leader has ended what was sent to it.</summary>
    public void Take(long now, ForwardChangeOutcome message)
    {
        // What an earlier leader refused, a later one may have been asked for since.
        if (callers.Find(p => p.Tag == message.Tag && p.AskedIn == message.Term) is not { } pending)
        {
            return;
        }

        if (message.Outcome.Error == RaftErrorCode.NotLeader)
        {
            pending.AskAgainAt = Math.Min(pending.AskAgainAt, now + options.HeartbeatInterval);
            return;
        }

        pending.Outcome = message.Outcome;
        tickAt = now;
    }

    /// <summary>After every step.</summary>
    public void Advance(long now)
    {
        // A new leader is asked at once: it may be about to take this member out, and to hear it no more.
        bool isNewLeader = !core.Leader.IsNone && callers.Exists(p => p.AskedIn != core.Term);
        if (now < NextDeadline && !isNewLeader && !callers.Exists(p => p.Outcome is not null))
        {
            return;
        }

        tickAt = now + options.HeartbeatInterval;
        forwarded.Decide(now, (message, takenAt) => Decide(now, message.Change, message.Since, takenAt));
        for (int i = callers.Count - 1; i >= 0; i--)
        {
            Pending pending = callers[i];
            pending.Outcome ??= core.Role == RaftRole.Leader ? DecideHere(now, pending) : Ask(now, pending);
            if (EndOf(now, pending) is { } end)
            {
                callers.RemoveAt(i);
                effects.Changes.Add(new MembershipCompletion(pending.Request, end));
            }
        }
    }

    /// <summary>The replica ends: of what is under way the outcome is not known.</summary>
    public void FailAll(RaftErrorCode code)
    {
        foreach (Pending pending in callers)
        {
            effects.Changes.Add(new MembershipCompletion(pending.Request, new MembershipOutcome(code)));
        }

        callers.Clear();
        forwarded.Clear();
    }

    private static ulong FirstTag(ReplicaOptions options)
    {
        return options.Incarnation;
    }

    /// <summary>On the leader: proposes what is left to do. Null: it is under way, or another change is.</summary>
    /// <param name="now">The time.</param>
    /// <param name="change">What to do.</param>
    /// <param name="since">Index of the configuration that the caller came with.</param>
    /// <param name="askedAt">When this leader was first asked.</param>
    private MembershipOutcome? Decide(long now, MembershipChange change, long since, long askedAt)
    {
        ConfigurationAt newest = core.Configurations[^1];
        bool decides = core.IsConfirmed;
        if (newest.Configuration.IsJoint || newest.Index > core.Commit || !decides)
        {
            return null;
        }

        if (DoneSince(change, since) is { } done)
        {
            return done;
        }

        core.Peers(peers);
        PlannedChange planned = new MembershipPlan(newest.Configuration, IsInStep) { IsDead = IsDead }.Apply(change);
        if (planned.Wanted is { } wanted && !probe.IsKnown(now, askedAt, newest.Configuration, wanted))
        {
            return null;
        }

        List<MemberId> missing = [];
        core.MissingMembers(missing);
        planned = planned
            .Prove(newest.Configuration, missing, change.AcceptRisk)
            .ProveLevel(newest.Configuration, options.LevelOf);
        if (planned.Wanted is null)
        {
            return new MembershipOutcome(0, planned.Refusal, planned.Reason);
        }

        if (ConfigurationCodec.AreEqual(planned.Wanted, newest.Configuration))
        {
            return new MembershipOutcome(0, Index: newest.Index);
        }

        if (planned.Wanted.Voters.Except(newest.Configuration.Voters).All(KnowsItsPlace))
        {
            effects.AcceptedRisk = planned.AcceptedRisk ?? effects.AcceptedRisk;
            consensus.Step(now, new ProposeConfiguration(planned.Wanted));
        }

        return null;

        bool KnowsItsPlace(MemberId id) => peers.Exists(p => p.Id == id && Promotion.Knows(p, newest.Index));

        bool IsSilent(PeerView peer) => now - peer.LastHeard >= options.DeadAfter;

        bool IsDead(MemberId id) =>
            id != options.Id
            && peers.Exists(p => p.Id == id && IsSilent(p))
            && !DeadStandbys.IsHeardBy(peers.Where(p => !IsSilent(p)), newest.Configuration, id);

        bool IsInStep(MemberId id) =>
            id == options.Id
            || peers.Exists(p =>
                p.Id == id && p.Replicating && p.Match + Replacement.CaughtUp >= core.Commit && Hears(now, p)
            );
    }

    /// <summary>
    /// Whether the change has stood since its caller came, even if another one has undone it: made again, it would
    /// bring back a removed member under its id (E1). Null: it never stood.
    /// </summary>
    private MembershipOutcome? DoneSince(MembershipChange change, long since)
    {
        foreach (ConfigurationAt at in core.Configurations)
        {
            if (
                at.Index >= since
                && !at.Configuration.IsJoint
                && new MembershipPlan(at.Configuration, _ => true).Apply(change).Wanted is { } wanted
                && ConfigurationCodec.AreEqual(wanted, at.Configuration)
            )
            {
                return new MembershipOutcome(0, Index: at.Index);
            }
        }

        // The configurations in between have left the log.
        bool undoesLater = change.Setting is not null || change.Steps.Any(step => step.Kind == MemberStepKind.Add);
        return core.Configurations[0].Index > since && undoesLater
            ? new MembershipOutcome(RaftErrorCode.OutcomeLost)
            : null;
    }

    private bool Hears(long now, PeerView peer) => now - peer.LastHeard < options.ElectionTimeout;

    private MembershipOutcome? DecideHere(long now, Pending pending)
    {
        if (pending.AskedIn != core.Term)
        {
            (pending.AskedIn, pending.AskedAt) = (core.Term, now);
        }

        return Decide(now, pending.Request.Change, pending.Since, pending.AskedAt);
    }

    /// <summary>To the leader, and once more where no response comes.</summary>
    private MembershipOutcome? Ask(long now, Pending pending)
    {
        if (!core.Leader.IsNone && (pending.AskedIn != core.Term || now >= pending.AskAgainAt))
        {
            pending.AskedIn = core.Term;
            pending.AskAgainAt = now + options.ElectionTimeout;
            effects.Forward.Add(
                new ForwardChange(
                    options.Id,
                    core.Leader,
                    core.Term,
                    pending.Tag,
                    pending.Since,
                    pending.Request.Change
                )
            );
        }

        return null;
    }

    /// <summary>
    /// What the caller hears now, or null: a change that stands is seen here before it is reported. A member that leaves
    /// by it does not get the entry any more.
    /// </summary>
    private MembershipOutcome? EndOf(long now, Pending pending) =>
        pending.Outcome is { } outcome
        && (!outcome.Succeeded || outcome.Index <= applyQueue.Applied || RemovesThisMember(pending.Request.Change))
            ? outcome
        : now >= pending.Request.Deadline ? new MembershipOutcome(RaftErrorCode.DeadlineExceeded)
        : null;

    private bool RemovesThisMember(MembershipChange change) =>
        change.Steps.Any(step => step.Kind == MemberStepKind.Remove && step.Id == options.Id);

    private sealed class Pending(MembershipRequest request, ulong tag, long since)
    {
        public MembershipRequest Request { get; } = request;

        public ulong Tag { get; } = tag;

        /// <summary>Index of the committed configuration that the caller came with.</summary>
        public long Since { get; } = since;

        public MembershipOutcome? Outcome { get; set; }

        /// <summary>The term whose leader was asked last. Responses of others do not count any more.</summary>
        public long AskedIn { get; set; } = -1;

        /// <summary>Where this member leads: since when it has known of the change in this term.</summary>
        public long AskedAt { get; set; }

        public long AskAgainAt { get; set; }
    }
}
