using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>
/// Restores the cluster's tolerance of failures after a voter has failed, by giving votes to standbys (rule E7). It
/// runs on the leader, and only advises which configuration to propose.
/// </summary>
/// <remarks>
/// <para>A voter that has failed for long enough loses its vote to a standby, and waits as
/// <see cref="MemberRole.Suspended"/>. If that would give one datacenter a majority (rule E10), the voter keeps its
/// vote, and two standbys get one each. <see cref="VoteReturn"/> later undoes both. The configuration records which
/// members are suspended and which stand in, so the next leader continues what the last one started.</para>
/// <para>Votes do not move back and forth forever. A vote moves only to a healthy member, only if the cluster then
/// survives more failures, and it moves back only once.</para>
/// <para>The class reads no clock and does no I/O. The time comes from <see cref="MemberHealth"/>.</para>
/// </remarks>
/// <param name="timeout">How long a voter must have failed before it loses its vote, in nanoseconds.</param>
/// <param name="members">The health of the members, as the leader sees it.</param>
internal sealed class Autopilot(long timeout, MemberHealth members)
{
    private readonly DeadStandbys deadStandbys = new(members);
    private MemberId[] voters = [];
    private long changedAt = long.MinValue;

    /// <summary>
    /// How long a voter must have failed before it loses its vote, in nanoseconds. It is a setting, and may change at
    /// any time (rule E13). That does not restart the pause after the last change of the voters.
    /// </summary>
    public long Timeout { get; set; } = timeout;

    /// <summary>
    /// How long a standby must have been dead before it is removed, in nanoseconds. Zero means never (rule E15).
    /// </summary>
    public long RemovalDelay { get; set; }

    private VoteReturn Returns => new(Timeout, members);

    /// <summary>Forgets what was observed, because this member is not the leader.</summary>
    public void Forget()
    {
        voters = [];
        changedAt = long.MinValue;
        deadStandbys.Forget();
    }

    /// <summary>
    /// Returns the change to propose now, or what the autopilot is waiting for. The leader calls it after each update
    /// of <see cref="MemberHealth"/>.
    /// </summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="isSettled">True if that configuration is committed, and leadership is not being
    /// transferred.</param>
    /// <param name="clusterTime">The cluster time that an entry would get now, in nanoseconds.</param>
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
            // A removal leaves the voters as they are, so it needs no pause. But a report about votes is more important
            // than one about a removal that is still waiting.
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
