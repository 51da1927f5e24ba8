using Loom.Raft.Consensus;
using Loom.Raft.Model;
using Loom.Raft.Proposals;

namespace Loom.Raft.Replica;

/// <summary>
/// Sends this replica's rolling hash to the other members every few seconds, and compares theirs with it, to find a
/// replica whose state is wrong (rule S5).
/// </summary>
/// <remarks>
/// A lost report is not sent again. The hash covers all earlier entries, so the next report shows the same difference.
/// </remarks>
/// <param name="options">Has this member's id and version, and how often it reports while it is idle.</param>
/// <param name="control">The list to which messages for other members are added.</param>
internal sealed class StateExchange(ReplicaOptions options, List<Message> control)
{
    /// <summary>The time between two reports in production, in ns.</summary>
    public const long Interval = 2_000_000_000;

    /// <summary>A member that replays a day of log would otherwise send a report for nearly each entry.</summary>
    private const int MaxReportsOfBatch = 4;

    private readonly Divergence divergence = new(options.Id);
    private long? idleReportAt;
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

    /// <summary>
    /// A sentence for the operator, if the states differ exactly between versions of Loom. Otherwise it is null.
    /// </summary>
    public string? VersionConflict =>
        (IsQuarantined || StatesDifferAt > 0) && divergence.OtherVersion is { } other
            ? $"This member runs Loom {options.Version}, and those that disagree run {other}. Roll the upgraded members back. If writes stay stopped, those are the wrong members. One version may have acknowledged a write that the other has refused."
            : null;

    /// <summary>The time at which <see cref="Compare"/> and <see cref="ReportIfIdle"/> must be called at the latest, in ns.</summary>
    public long NextTick => Math.Min(divergence.Deadline, idleReportAt ?? long.MaxValue);

    /// <summary>
    /// Records the rolling hashes that this replica's state had at some applied indexes, and sends them to all other
    /// members.
    /// </summary>
    public void Applied(long now, long term, Configuration configuration, IReadOnlyList<StateMark> marks)
    {
        idleReportAt = null;
        for (int i = Math.Max(0, marks.Count - MaxReportsOfBatch); i < marks.Count; i++)
        {
            Report(now, term, configuration, marks[i]);
        }
    }

    /// <summary>
    /// Reports the current hash if nothing was applied for a while. Idle members stand at the same index, so this covers
    /// the last entries. It repeats, because a member may restart and replay them with another version.
    /// </summary>
    public void ReportIfIdle(long now, long term, Configuration configuration, StateMark current)
    {
        if (options.IdleReportInterval == 0 || now < idleReportAt)
        {
            return;
        }

        if (idleReportAt is not null && current.Index > 0 && !IsQuarantined)
        {
            Report(now, term, configuration, current);
        }

        idleReportAt = now + options.IdleReportInterval;
    }

    /// <summary>Records the hash that another member has reported.</summary>
    public void Received(long now, StateReport report)
    {
        divergence.Add(now, report.From, report.Index, report.Hash, report.Version);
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

        if (divergence.AgreedAt >= StatesDifferAt)
        {
            // A majority agrees after all. So a member was only slow to report, or has been replaced since.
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

    private void Report(long now, long term, Configuration configuration, StateMark mark)
    {
        divergence.Add(now, options.Id, mark.Index, mark.Hash, options.Version);
        hasNewReports = true;
        foreach (Member member in configuration.Members.Where(member => member.Id != options.Id))
        {
            control.Add(
                new StateReport(options.Id, member.Id, term)
                {
                    Index = mark.Index,
                    Hash = mark.Hash,
                    Version = options.Version,
                }
            );
        }
    }
}

/// <summary>The rolling hash that a replica had after it applied the entry at an index (rule S5).</summary>
internal readonly record struct StateMark(long Index, UInt128 Hash);
