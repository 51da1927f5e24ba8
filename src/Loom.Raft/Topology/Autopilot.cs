using System.Globalization;
using Loom.Raft.Model;

namespace Loom.Raft.Topology;

/// <summary>What the leader should do now for the cluster's tolerance, and why, in words for people.</summary>
/// <param name="Change">The configuration to propose; null: none.</param>
/// <param name="Reason">One or two sentences, also where there is nothing to do.</param>
internal sealed record AutopilotAdvice(Configuration? Change, string Reason);

/// <summary>
/// Mends what may be lost after a failure (E7). A voter that is unheard for long gives its vote to a standby, and waits
/// as <see cref="MemberRole.Suspended"/>. Once it is back and well for ten times as long, it gets a vote again. The role
/// stands in the configuration, so the next leader goes on with what the last one began.
/// It comes to rest: a vote moves only to a member that can be counted on and lets more be lost, and moves back once.
/// Pure: time comes with what the leader sees.
/// </summary>
/// <param name="patience">A voter that is unheard for so long gives its vote away, ns.</param>
/// <param name="members">What the leader sees of the members.</param>
internal sealed class Autopilot(long patience, MemberHealth members)
{
    private readonly long health = 10 * patience;
    private readonly long pause = 2 * patience;
    private MemberId[] voters = [];
    private string[] owners = [];
    private long changedAt = long.MinValue;

    /// <summary>
    /// Every configuration, on every member. While none of the members is suspended, the voters own their votes. Where
    /// that was before this process began, the best of what is possible is chosen.
    /// </summary>
    public void Note(Configuration configuration)
    {
        if (configuration.Members.All(m => m.Role != MemberRole.Suspended))
        {
            owners = [.. VotersOf(configuration).Select(m => m.Name)];
        }
    }

    /// <summary>This member does not lead.</summary>
    public void Forget()
    {
        voters = [];
        changedAt = long.MinValue;
    }

    /// <summary>On the leader, after each look at the members.</summary>
    /// <param name="current">The configuration in force.</param>
    /// <param name="isSettled">It is committed, and leadership is not being transferred.</param>
    public AutopilotAdvice Look(Configuration current, bool isSettled)
    {
        long now = members.Now;
        NoteChange(current, now);
        if (current.IsJoint || !isSettled)
        {
            return new AutopilotAdvice(null, "Waiting: the members or the leader are being changed.");
        }

        AutopilotAdvice advice = Replace(current) ?? GiveBack(current) ?? Rest(current);
        long left = changedAt == long.MinValue ? 0 : changedAt + pause - now;
#if LOOM_MUTATIONS
        left = Diagnostics.Mutations.On("E7-no-pause") ? 0 : left;
#endif
        return advice.Change is null || left <= 0
            ? advice
            : new AutopilotAdvice(
                null,
                $"{advice.Reason} Waiting {Text(left)} more, because the voters have just changed."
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

    /// <summary>The vote of a dead member goes to a standby of its datacenter, else to where most may be lost.</summary>
    private AutopilotAdvice? Replace(Configuration current)
    {
        long limit = patience;
#if LOOM_MUTATIONS
        limit = Diagnostics.Mutations.On("E7-no-patience") ? patience / 2 : limit;
#endif
        Member[] dead = [.. VotersOf(current).Where(m => members.UnheardFor(m.Id) >= limit)];
        if (dead.Length == 0)
        {
            return null;
        }

        MemberId[] missing = [.. current.Members.Where(m => !members.IsWell(m.Id)).Select(m => m.Id)];
        Swap? best = Swap.Best(
            current,
            dead,
            current.Members.Where(m => m.Role.IsStandby() && WhyNot(m) is null),
            owners,
            missing
        );
        string away = $"{dead[0].Name} has been unheard for {Text(members.UnheardFor(dead[0].Id))}";
        if (best is null)
        {
            return new AutopilotAdvice(null, $"{away}, and no standby is in order{WhyNone(current)}.");
        }

        bool isBetter = PlacementProof.Of(current, missing).ToleratesLessThan(best.Proof);
#if LOOM_MUTATIONS
        isBetter |= Diagnostics.Mutations.On("E7-vote-moves-for-nothing");
        if (Diagnostics.Mutations.On("E7-votes-move-together"))
        {
            best = best with
            {
                Wanted = Swap.With(best.Wanted, (current.Members.Last(m => m.Role.IsStandby()), MemberRole.Voter)),
            };
        }
#endif
        return isBetter
            ? new AutopilotAdvice(
                best.Wanted,
                $"{best.Demoted!.Name} has been unheard for {Text(members.UnheardFor(best.Demoted.Id))}: {best.Promoted.Name} gets its vote."
            )
            : new AutopilotAdvice(null, $"{away}, and no more could be lost if a standby had its vote.");
    }

    /// <summary>A member that is back gets a vote again, and the voter that is needed least becomes a standby.</summary>
    private AutopilotAdvice? GiveBack(Configuration current)
    {
        Member? back = current
            .Members.Where(m => m.Role == MemberRole.Suspended && members.IsWell(m.Id))
            .OrderBy(m => m.Name, StringComparer.Ordinal)
            .MaxBy(m => members.WellFor(m.Id));
#if LOOM_MUTATIONS
        back = Diagnostics.Mutations.On("E7-vote-stays-away") ? null : back;
#endif
        if (back is null || !VotersOf(current).All(m => members.IsWell(m.Id)))
        {
            return null;
        }

        long left = health - DatacenterWellFor(current, back.Datacenter);
#if LOOM_MUTATIONS
        left = Diagnostics.Mutations.On("E7-vote-back-too-early") ? 0 : left;
#endif
        if (left > 0 || !members.HasCaughtUp(back.Id))
        {
            return new AutopilotAdvice(
                null,
                left > 0
                    ? $"{back.Name} is back. It gets its vote again when its datacenter has been well for {Text(left)} more."
                    : $"{back.Name} is back. It gets its vote again when it has caught up."
            );
        }

        // First a member that only stood in. Where an operator has taken its vote away meanwhile, nothing is demoted.
        PlacementProof before = PlacementProof.Of(current);
        Swap best = VotersOf(current)
            .OrderByDescending(m => m.Name, StringComparer.Ordinal)
            .Select(voter => Swap.Of(current, voter, back, MemberRole.Standby))
            .Append(Swap.Of(current, null, back, MemberRole.Standby))
            .MaxBy(swap =>
                (
                    !swap.Proof.ToleratesLessThan(before),
                    DemotesStandIn(swap),
                    KeepsNumberOfVotes(swap),
                    swap.Proof.Rank,
                    VotersOf(current).Count(m => m.Datacenter == swap.Demoted?.Datacenter),
                    swap.IsWithinDatacenter
                )
            )!;
#if LOOM_MUTATIONS
        if (Diagnostics.Mutations.On("E7-vote-of-any-member"))
        {
            best = Swap.Of(current, VotersOf(current).First(), back, MemberRole.Standby);
            before = best.Proof;
        }
#endif
        return best.Proof.ToleratesLessThan(before)
            ? new AutopilotAdvice(
                Swap.With(current, (back, MemberRole.Standby)),
                $"{back.Name} is back. It stays a standby, because less could be lost if it had a vote."
            )
            : new AutopilotAdvice(
                best.Wanted,
                $"{back.Name} is back and well: it gets its vote again{(best.Demoted is null ? "" : $", and {best.Demoted.Name} becomes a standby")}."
            );
    }

    private bool DemotesStandIn(Swap swap) =>
        swap.Demoted is { } voter && owners.Length > 0 && !owners.Contains(voter.Name);

    /// <summary>
    /// Where no stand-in is demoted. Known owners keep their votes. If they are not known, any voter may be the stand-in,
    /// so one of them gives its vote.
    /// </summary>
    private bool KeepsNumberOfVotes(Swap swap) => owners.Length > 0 ? swap.Demoted is null : swap.Demoted is not null;

    /// <summary>Members of it that are still away do not count.</summary>
    private long DatacenterWellFor(Configuration current, string datacenter) =>
        current
            .Members.Where(m =>
                m.Datacenter == datacenter && (members.IsWell(m.Id) || members.UnheardFor(m.Id) < patience)
            )
            .Min(m => members.WellFor(m.Id));

    private AutopilotAdvice Rest(Configuration current)
    {
        Member? silent = VotersOf(current).FirstOrDefault(m => !members.IsWell(m.Id));
        Member? suspended = current.Members.FirstOrDefault(m => m.Role == MemberRole.Suspended);
        return new AutopilotAdvice(
            null,
            silent is not null && !current.Members.Any(m => m.Role.IsStandby())
                    ? $"{silent.Name} cannot be counted on now, and there is no standby that could get its vote."
                : silent is not null
                    ? $"{silent.Name} cannot be counted on now. After {Text(patience)} without a word from it a standby gets its vote."
                : suspended is not null
                    ? $"{suspended.Name} cannot be counted on now, and has no vote. It gets its vote again when it has been well for {Text(health)}."
                : "Nothing to do: every voter is heard."
        );
    }

    private string WhyNone(Configuration current)
    {
        string[] reasons = [.. current.Members.Where(m => m.Role.IsStandby()).Select(m => $"{m.Name} {WhyNot(m)}")];
        return reasons.Length == 0 ? "" : $": {string.Join(", ", reasons)}";
    }

    /// <summary>Why a standby cannot have a vote now; null: it can.</summary>
    private string? WhyNot(Member standby) =>
        !members.IsWell(standby.Id) ? "cannot be counted on"
        : members.WellFor(standby.Id) < patience ? "has been heard for a short time only"
        : !members.HasCaughtUp(standby.Id) ? "is behind"
        : null;

    private static IEnumerable<Member> VotersOf(Configuration configuration) =>
        configuration.Members.Where(m => m.Role == MemberRole.Voter);

    private static string Text(long nanoseconds)
    {
        long seconds = Math.Max(1, (nanoseconds + 500_000_000) / 1_000_000_000);
        return seconds < 120
            ? string.Create(CultureInfo.InvariantCulture, $"{seconds} s")
            : string.Create(CultureInfo.InvariantCulture, $"{(seconds + 59) / 60} min");
    }
}
