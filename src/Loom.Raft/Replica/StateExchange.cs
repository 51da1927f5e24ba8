using Loom.Raft.Consensus;
using Loom.Raft.Model;

namespace Loom.Raft.Replica;

/// <summary>
/// Sends this replica's rolling hash to the other members at fixed indexes, and compares theirs with it, to find a
/// replica whose state is wrong (rule S5).
/// </summary>
/// <remarks>
/// A lost report is not sent again. The hash covers all earlier entries, so the next report shows the same difference.
/// </remarks>
/// <param name="self">This member's id.</param>
/// <param name="control">The list to which messages for other members are added.</param>
internal sealed class StateExchange(MemberId self, List<Message> control)
{
    private readonly Divergence divergence = new(self);
    private bool hasNewReports;

    /// <summary>
    /// The index at which this replica's state was found to differ from that of a strict majority, or 0 if it was not.
    /// </summary>
    public long QuarantinedAt { get; private set; }

    /// <summary>
    /// True if this replica's state is wrong. Nothing is then applied, served or given to others until a snapshot
    /// replaces it.
    /// </summary>
    public bool IsQuarantined => QuarantinedAt > 0;

    /// <summary>
    /// The index at which the members' states differ without a strict majority for any of them, or 0 if there is no
    /// such dispute.
    /// </summary>
    public long StatesDifferAt { get; private set; }

    /// <summary>The time at which <see cref="Compare"/> must be called at the latest, in ns.</summary>
    public long NextTick => divergence.Deadline;

    /// <summary>
    /// Records the rolling hashes that this replica's state had at some applied indexes, and sends them to all other
    /// members.
    /// </summary>
    public void Applied(long now, long term, Configuration configuration, IReadOnlyList<StateMark> marks)
    {
        foreach (StateMark mark in marks)
        {
            divergence.Add(now, self, mark.Index, mark.Hash);
            hasNewReports = true;
            foreach (Member member in configuration.Members)
            {
                if (member.Id != self)
                {
                    control.Add(Report(member.Id, term, mark));
                }
            }
        }
    }

    /// <summary>Records the hash that another member has reported.</summary>
    public void Received(long now, StateReport report)
    {
        divergence.Add(now, report.From, report.Index, report.Hash);
        hasNewReports = true;
    }

    /// <summary>
    /// Evaluates the reports, and returns whether <see cref="QuarantinedAt"/> or <see cref="StatesDifferAt"/> has
    /// changed.
    /// </summary>
    public bool Compare(long now, Configuration configuration)
    {
        if (!hasNewReports && now < divergence.Deadline)
        {
            return false;
        }

        hasNewReports = false;
        long quarantinedBefore = QuarantinedAt;
        long differedBefore = StatesDifferAt;
        IReadOnlyList<MemberId> members =
        [
            .. configuration.Members.Where(m => m.Role == MemberRole.Voter || m.Role.IsStandby()).Select(m => m.Id),
        ];
        Note(divergence.Validate(now, members));
        return QuarantinedAt != quarantinedBefore || StatesDifferAt != differedBefore;
    }

    private void Note(DivergenceVerdict verdict)
    {
        switch (verdict)
        {
            case DivergenceVerdict.Here when QuarantinedAt == 0:
                QuarantinedAt = divergence.FoundAt;
                break;
            case DivergenceVerdict.Undecided when StatesDifferAt == 0:
                StatesDifferAt = divergence.FoundAt;
                break;
        }

        if (divergence.AgreedAt > StatesDifferAt)
        {
            // A majority agrees at a later index. So a member was only slow to report, or has been replaced since.
            StatesDifferAt = 0;
        }
    }

    /// <summary>
    /// Drops all reports and ends the quarantine, because a snapshot has replaced this replica's state.
    /// </summary>
    public void Forget()
    {
        divergence.Forget();
        QuarantinedAt = 0;
    }

    private StateReport Report(MemberId to, long term, StateMark mark) =>
        new(self, to, term) { Index = mark.Index, Hash = mark.Hash };
}

/// <summary>The rolling hash that a replica had after it applied the entry at an index (rule S5).</summary>
internal readonly record struct StateMark(long Index, UInt128 Hash);
