using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;
using Loom.Raft.Topology;

namespace Loom.Raft.Replica;

/// <summary>A caller's request to change the members.</summary>
/// <param name="Change">The change to make.</param>
/// <param name="Deadline">The time at which the caller stops waiting, in ns.</param>
/// <param name="Caller">The driver's object for the caller, which comes back with the completion.</param>
internal sealed record MembershipRequest(MembershipChange Change, long Deadline, object? Caller);

/// <summary>Tells a caller how its change of the members has ended.</summary>
internal readonly record struct MembershipCompletion(MembershipRequest Request, MembershipOutcome Outcome);

/// <summary>Carries out the changes of the members that callers ask for, on any member.</summary>
/// <remarks>
/// <para>The leader plans each change from its own configuration (<see cref="MembershipPlan"/>), proposes it, and
/// checks again until it is committed. Any other member forwards its callers' changes to the leader, and retries until
/// a leader responds.</para>
/// <para>A retry never makes a change twice, because the leader first looks for the change in the configurations of its
/// log (rule E4).</para>
/// </remarks>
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

    /// <summary>
    /// The tag of the newest request. Tags start at a random number, because the leader may still work on a request of
    /// an earlier process of this member.
    /// </summary>
    private ulong lastTag = FirstTag(options);
    private long tickAt;

    /// <summary>
    /// The time at which <see cref="Advance"/> must be called at the latest, or long.MaxValue if no change is under
    /// way.
    /// </summary>
    public long NextDeadline => callers.Count == 0 && forwarded.AreNone ? long.MaxValue : tickAt;

    /// <summary>
    /// Takes the request of a caller on this member, or fails it with <paramref name="refusal"/> if that is not 0. The
    /// caller must have made sure that this replica knows the newest configuration.
    /// </summary>
    public void Submit(long now, MembershipRequest request, RaftErrorCode refusal)
    {
        if (refusal != 0)
        {
            effects.Changes.Add(new MembershipCompletion(request, new MembershipOutcome(refusal)));
            return;
        }

        // Check for unknown members now, because later a missing member may be one that this very change has removed.
        // A member that is still listed is known: the caller waits for the change that removes it (rule E17).
        ConfigurationAt committed = core.Configurations.Last(at => at.Index <= core.Commit);
        if (MembershipPlan.UnknownOf(ShownMembers.Of(core.Configurations, core.Commit), request.Change) is { } unknown)
        {
            effects.Changes.Add(
                new MembershipCompletion(request, new MembershipOutcome(0, unknown.Refusal, unknown.Reason))
            );
            return;
        }

        callers.Add(new Pending(request, ++lastTag, committed.Index));
        tickAt = now;
    }

    /// <summary>Takes a request that another member has forwarded to this one as its leader.</summary>
    public void Take(long now, ForwardChange message)
    {
        forwarded.Take(now, message);
        tickAt = now;
    }

    /// <summary>Takes the leader's response to a request that this member has forwarded.</summary>
    public void Take(long now, ForwardChangeOutcome message)
    {
        // Ignore the response of an earlier leader, because a later one may have been asked since, and may still agree.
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

    /// <summary>
    /// Decides or forwards the open requests to change the members, and completes those that have ended. Call it after
    /// every step.
    /// </summary>
    public void Advance(long now)
    {
        // Ask a new leader at once, because it may be about to remove this member, and would then no longer hear it.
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
            pending.Outcome ??= core.Role == RaftRole.Leader ? DecideHere(now, pending) : Forward(now, pending);
            if (EndOf(now, pending) is { } end)
            {
                callers.RemoveAt(i);
                effects.Changes.Add(new MembershipCompletion(pending.Request, end));
            }
        }
    }

    /// <summary>Fails all waiting callers, because the replica stops. Their changes may still be made.</summary>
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

    /// <summary>
    /// Takes a change of the members one step further on the leader, and proposes the new configuration when all its
    /// conditions hold.
    /// </summary>
    /// <param name="now">The current time, in ns.</param>
    /// <param name="change">The change to make.</param>
    /// <param name="since">The index of the configuration that was committed when the caller asked.</param>
    /// <param name="askedAt">The time at which this leader was first asked.</param>
    /// <returns>The outcome, or null while this change or another one is still under way.</returns>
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
        PlannedChange planned = new MembershipPlan(newest.Configuration, IsCaughtUp) { IsDead = IsDead }.Apply(change);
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

        if (planned.Wanted.Voters.Except(newest.Configuration.Voters).All(HasNewestConfiguration))
        {
            effects.AcceptedRisk = planned.AcceptedRisk ?? effects.AcceptedRisk;
            consensus.Step(now, new ProposeConfiguration(planned.Wanted));
        }

        return null;

        bool HasNewestConfiguration(MemberId id) => peers.Exists(p => p.Id == id && Promotion.Knows(p, newest.Index));

        bool IsSilent(PeerView peer) => now - peer.LastHeard >= options.DeadAfter;

        bool IsDead(MemberId id) =>
            id != options.Id
            && peers.Exists(p => p.Id == id && IsSilent(p))
            && !DeadStandbys.IsHeardBy(peers.Where(p => !IsSilent(p)), newest.Configuration, id);

        bool IsCaughtUp(MemberId id) =>
            id == options.Id
            || peers.Exists(p =>
                p.Id == id && p.Replicating && p.Match + Replacement.CaughtUp >= core.Commit && Hears(now, p)
            );
    }

    /// <summary>
    /// Looks for a configuration from index <paramref name="since"/> on that already contains the change. The change is
    /// then done, even if a later one has undone it, because making it again could bring a removed member back under
    /// its old id (rule E1).
    /// </summary>
    /// <returns>Success if there is such a configuration, <c>OutcomeLost</c> if the log no longer tells and a repeat
    /// could do harm, or else null.</returns>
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

        // If configurations since then have left the log, the change may have been made and undone unseen.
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
            pending.AskedIn = core.Term;
            pending.AskedAt = now;
        }

        return Decide(now, pending.Request.Change, pending.Since, pending.AskedAt);
    }

    /// <summary>
    /// Forwards a request to change the members to a new leader, or again after an election timeout without a response.
    /// It always returns null, because the outcome comes later as a message.
    /// </summary>
    private MembershipOutcome? Forward(long now, Pending pending)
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
    /// Returns the outcome to report to the caller now, or null if it must keep waiting. A success is reported only
    /// once this replica has applied the change, unless the change removes this member, which then no longer gets the
    /// entry.
    /// </summary>
    private MembershipOutcome? EndOf(long now, Pending pending)
    {
        if (
            pending.Outcome is { } outcome
            && (!outcome.Succeeded || outcome.Index <= applyQueue.Applied || RemovesThisMember(pending.Request.Change))
        )
        {
            return outcome;
        }

        return now >= pending.Request.Deadline ? new MembershipOutcome(RaftErrorCode.DeadlineExceeded) : null;
    }

    private bool RemovesThisMember(MembershipChange change) =>
        change.Steps.Any(step => step.Kind == MemberStepKind.Remove && step.Id == options.Id);

    private sealed class Pending(MembershipRequest request, ulong tag, long since)
    {
        public MembershipRequest Request { get; } = request;

        public ulong Tag { get; } = tag;

        /// <summary>The index of the configuration that was committed when the caller asked.</summary>
        public long Since { get; } = since;

        public MembershipOutcome? Outcome { get; set; }

        /// <summary>The term of the leader that was asked last. Responses of other terms no longer count.</summary>
        public long AskedIn { get; set; } = -1;

        /// <summary>If this member leads, the time since which it has known of the change in this term.</summary>
        public long AskedAt { get; set; }

        public long AskAgainAt { get; set; }
    }
}
