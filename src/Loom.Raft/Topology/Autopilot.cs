using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// Mends what may be lost after a failure (E7). A voter that has failed for long gives its vote to a standby, and waits
/// as <see cref="MemberRole.Suspended"/>. Where that would give a datacenter a majority (E10), it keeps its vote, and two
/// standbys get one each. <see cref="VoteReturn"/> undoes both. The configuration says who waits and who stands in, so
/// the next leader goes on with what the last one began.
/// It comes to rest: a vote moves only to a member that can be counted on and lets more be lost, and moves back once.
/// Pure: time comes with what the leader sees.
/// </summary>
/// <param name="timeout">A voter that has failed for so long gives its vote away, ns.</param>
/// <param name="members">What the leader sees of the members.</param>
internal sealed class Autopilot(long timeout, MemberHealth members)
{
    private readonly DeadStandbys deadStandbys = new(members);
    private MemberId[] voters = [];
    private long changedAt = long.MinValue;

    /// <summary>The setting may change (E13). The pause since the last change of the voters goes on counting.</summary>
    public long Timeout { get; set; } = timeout;

    /// <summary>A standby that has been dead for so long is removed (E15), ns. Zero: never.</summary>
    public long RemovalDelay { get; set; }

    private VoteReturn Returns => new(Timeout, members);

    /// <summary>This member does not lead.</summary>
    public void Forget()
    {
        voters = [];
        changedAt = long.MinValue;
        deadStandbys.Forget();
    }

    /// <summary>On the leader, after each look at the members.</summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="isSettled">It is committed, and leadership is not being transferred.</param>
    /// <param name="clusterTime">What an entry would be stamped with now, ns.</param>
    public AutopilotAdvice Tick(Configuration current, bool isSettled, long clusterTime)
    {
        long now = members.Now;
        NoteChange(current, now);
        deadStandbys.Watch(longestGap: 2 * Timeout);
        if (current.IsJoint || !isSettled)
        {
            return new AutopilotAdvice(null, "Waiting: the members or the leader are being changed.");
        }

        AutopilotAdvice advice = Repair(current) ?? Returns.Next(current) ?? Rest(current);
        if (advice.Change is null && RemovalDelay > 0)
        {
            // The voters stay the same, so a removal needs no pause. What is said of votes matters more than its wait.
            AutopilotAdvice? removal = deadStandbys.Next(current, RemovalDelay, Timeout, clusterTime);
            return removal is not null && (removal.Change is not null || advice == AutopilotAdvice.Idle)
                ? removal
                : advice;
        }

        long left = changedAt == long.MinValue ? 0 : changedAt + (2 * Timeout) - now;
        return advice.Change is null || left <= 0
            ? advice
            : new AutopilotAdvice(
                null,
                $"{advice.Reason} Waiting {AutopilotAdvice.Text(left)} more, because the voters have just changed."
            );
    }

    private void NoteChange(Configuration current, long now)
    {
        if (!current.Voters.SequenceEqual(voters))
        {
            changedAt = voters.Length == 0 ? changedAt : now;
            voters = [.. current.Voters];
        }
    }

    private AutopilotAdvice? Repair(Configuration current)
    {
        long limit = Timeout;
        Member[] dead = [.. current.Members.Where(m => m.Role == MemberRole.Voter && members.FailedFor(m.Id) >= limit)];
        if (dead.Length == 0)
        {
            return null;
        }

        MemberId[] missing = [.. current.Members.Where(m => !members.IsWell(m.Id)).Select(m => m.Id)];
        Member[] fit = [.. current.Members.Where(m => m.Role.IsStandby() && members.WhyUnfit(m.Id, Timeout) is null)];
        if (VoteMove.Repair(current, dead, fit, missing) is not { } move)
        {
            return new AutopilotAdvice(null, Failure(dead[0]) + WhyNoRepair(current, fit));
        }

        return new AutopilotAdvice(
            move.Wanted,
            move.Demoted is [var demoted]
                ? $"{Failure(demoted)}: {move.Promoted[0].Name} gets its vote."
                : $"{Failure(dead[0])}: it keeps its vote, and {AutopilotAdvice.Names(move.Promoted)} get one each."
        );
    }

    private string Failure(Member dead) =>
        members.UnheardFor(dead.Id) >= Timeout
            ? $"{dead.Name} has been unheard for {AutopilotAdvice.Text(members.UnheardFor(dead.Id))}"
            : $"{dead.Name} has written nothing for {AutopilotAdvice.Text(members.FailedFor(dead.Id))}";

    private string WhyNoRepair(Configuration current, Member[] fit)
    {
        string[] unfit =
        [
            .. current
                .Members.Where(m => m.Role.IsStandby())
                .Except(fit)
                .Select(m => $"{m.Name} {members.WhyUnfit(m.Id, Timeout)}"),
        ];
        string others = unfit.Length == 0 ? "" : $": {string.Join(", ", unfit)}";
        return VoteReturn.AdditionalVotes(current) >= 2
                ? $". {AutopilotAdvice.Names(current.Members.Where(m => m.IsStandIn))} vote until all voters have been well for {AutopilotAdvice.Text(Returns.Delay)}."
            : fit.Length == 0 ? $", and no standby is in order{others}."
            : $", and no standby can help. More could not be lost, or one datacenter would get too many votes{others}.";
    }

    private AutopilotAdvice Rest(Configuration current)
    {
        Member? silent = current.Members.FirstOrDefault(m => m.Role == MemberRole.Voter && !members.IsWell(m.Id));
        Member? suspended = current.Members.FirstOrDefault(m => m.Role == MemberRole.Suspended);
        string? reason =
            silent is not null && !current.Members.Any(m => m.Role.IsStandby())
                ? $"{silent.Name} cannot be counted on now, and there is no standby that could get its vote."
            : silent is not null
                ? $"{silent.Name} cannot be counted on now. After {AutopilotAdvice.Text(Timeout)} of that, standbys stand in for it."
            : suspended is not null
                ? $"{suspended.Name} cannot be counted on now, and has no vote. It gets its vote again when it has been well for {AutopilotAdvice.Text(Returns.Delay)}."
            : Promotion.WhyHeldBack(current);
        return reason is null ? AutopilotAdvice.Idle : new AutopilotAdvice(null, reason);
    }
}
