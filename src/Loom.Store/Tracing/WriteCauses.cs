using System.Globalization;
using Loom.Raft;

namespace Loom.Store.Tracing;

/// <summary>
/// Finds the cause of a write's longest stage, and words the explanation and the advice for its report.
/// </summary>
internal static class WriteCauses
{
    private const string CheckVoters = "Run loom status to see which voters are missing or behind.";

    /// <summary>Returns the report with its cause, explanation and advice filled in.</summary>
    /// <param name="report">A report that has its stages and members.</param>
    /// <param name="leaderCommit">How long the leader waited for the commit, or null if that is not known.</param>
    /// <param name="holder">The holder of a read lease for which the leader waited, and its part of that time.</param>
    public static WriteReport Of(WriteReport report, TimeSpan? leaderCommit, (string Name, TimeSpan Wait)? holder)
    {
        if (report.Stages is not { } stages)
        {
            return report with
            {
                Explanation =
                    $"{report.Member} handled so many writes meanwhile that it forgot the stages of this one.",
                Advice = $"Read the log of {report.Member} at that time.",
            };
        }

        // The wait for a lease holder is part of the commit stage, but counts as a separate cause.
        TimeSpan held = holder?.Wait ?? TimeSpan.Zero;
        (TimeSpan Took, Func<WriteReport> Explain)[] causes =
        [
            (stages.Election, () => Election(report, stages.Election)),
            (stages.Queue, () => Queue(report, stages.Queue)),
            (stages.Forward, () => Network(report, report.Member, stages.Forward)),
            (stages.Commit - held, () => Commit(report, stages.Commit - held, leaderCommit - held)),
            (held, () => LeaseHolder(report, holder!.Value.Name, held)),
            (stages.Flush, () => Disk(report, report.Member, stages.Flush)),
            (stages.Apply, () => Apply(report, stages.Apply)),
        ];
        WriteReport named = causes.MaxBy(cause => cause.Took).Explain();
        return holder is var (name, _) && named.Cause != WriteCause.LeaseHolder && held >= report.Duration / 10
            ? named with
            {
                Explanation = $"{named.Explanation} It also waited {ForHolder(report, name, held)}",
            }
            : named;
    }

    public static WriteReport OfSnapshot(WriteReport report) =>
        report with
        {
            CauseMember = report.Member,
            Explanation = $"{report.Member} was far behind, and learned the outcome from another member's snapshot.",
            Advice = $"Read the log of {report.Member} to see why it fell behind.",
        };

    /// <summary>
    /// Returns the report of a failed write with its likely cause. Such a write has no log entry to ask about, so the
    /// cause is derived from the member's status at that moment.
    /// </summary>
    public static WriteReport OfFailure(
        WriteReport report,
        RaftException error,
        RaftNodeStatus status,
        Configuration members
    )
    {
        string self = report.Member,
            failed = $"The write failed after {Text(report.Duration)}";
        (WriteCause cause, string member, string explanation, string advice) = status switch
        {
            { SpacePause: not null } => (
                WriteCause.Disk,
                self,
                $"{failed}, while the disk of {self} was full.",
                "Free space on that disk."
            ),
            { NoQuorum: true } or { Leader.IsNone: true } => (
                WriteCause.Election,
                "",
                $"{failed}, while {self} knew no leader with a quorum.",
                CheckVoters
            ),
            _ when error.Code == RaftErrorCode.Overloaded => (
                WriteCause.Queue,
                self,
                $"{failed}, because too many writes were waiting.",
                "Send fewer writes at once."
            ),
            _ => (
                WriteCause.Unknown,
                "",
                $"{failed}, before {self} had applied it.",
                "Look at the other slow writes of that time. Give the call more time if it was cancelled early."
            ),
        };
        return With(report, cause, member, explanation, advice) with
        {
            Failure = error.Message,
            Leader = members.Find(status.Leader)?.Name ?? "",
        };
    }

    private static WriteReport Election(WriteReport report, TimeSpan took) =>
        With(
            report,
            WriteCause.Election,
            "",
            $"The write waited {Text(took)} until {report.Member} found a leader.",
            "That is normal after a start or the loss of a leader. If it happens often, read the members' logs for the reason."
        );

    /// <summary>
    /// Explains a long wait in the queue. A write does not wake the member while a flush is under way, so the cause may
    /// also be a slow disk.
    /// </summary>
    private static WriteReport Queue(WriteReport report, TimeSpan took) =>
        report.Members.FirstOrDefault(member => member.Name == report.Member)?.Disk > took / 2
            ? Disk(report, report.Member, took)
            : With(
                report,
                WriteCause.Queue,
                report.Member,
                $"The write waited {Text(took)} on {report.Member} before it went to the log.",
                $"That is normal for a member's first write, which opens a session. Otherwise check the processor load of {report.Member}, or send fewer writes at once."
            );

    private static WriteReport Commit(WriteReport report, TimeSpan took, TimeSpan? leaderCommit)
    {
        if (report.Member != report.Leader && leaderCommit < took / 2)
        {
            // The leader had its quorum early, so the delay was on the way to this member.
            return Network(report, report.Member, took);
        }

        // The acknowledgement that completed the quorum is the last one that came before the commit.
        MemberWrite? leader = report.Members.FirstOrDefault(member => member.Name == report.Leader);
        TimeSpan? committed = leader?.AcknowledgedAfter - leader?.Disk + leaderCommit;
        MemberWrite? last = report
            .Members.Where(member => member.Role == MemberRole.Voter)
            .Where(member => (member.Network + member.Disk <= leaderCommit) || member.AcknowledgedAfter <= committed)
            .MaxBy(member => member.AcknowledgedAfter);
        return last switch
        {
            { Disk: { } disk, Network: { } network } when disk + network >= leaderCommit / 2 => disk >= network
                ? Disk(report, last.Name, disk)
                : Network(report, last.Name, network),
            _ => With(
                report,
                WriteCause.Quorum,
                "",
                $"The write waited {Text(took)} for a quorum. Which voter was late is not known.",
                CheckVoters
            ),
        };
    }

    private static WriteReport LeaseHolder(WriteReport report, string member, TimeSpan took) =>
        With(
            report,
            WriteCause.LeaseHolder,
            member,
            $"A quorum had the write, and it waited {ForHolder(report, member, took)}",
            $"Each write waits one round trip to each holder. If this was longer, {member} was slow or gone: see loom events. "
                + "A member that reads only locally, or with a bounded age, holds no lease."
        );

    private static string ForHolder(WriteReport report, string member, TimeSpan took) =>
        $"{Text(took)} for {Placed(report, member)}, which held a read lease.";

    private static WriteReport Disk(WriteReport report, string member, TimeSpan took) =>
        With(
            report,
            WriteCause.Disk,
            member,
            $"The write waited {Text(took)} for the disk of {Placed(report, member)}.",
            $"Run loom doctor: it names an application that floods the cluster. Otherwise give the data directory of {member} a faster disk, or one that no other program uses."
        );

    private static WriteReport Network(WriteReport report, string member, TimeSpan took) =>
        With(
            report,
            WriteCause.Network,
            member,
            $"The write spent {Text(took)} between {Placed(report, member)} and the leader {Placed(report, report.Leader)}".TrimEnd()
                + ".",
            "Compare that with the round trips in loom status. If they are shorter, check the link and the load of both machines. "
                + (
                    member == report.Member
                        ? "Otherwise write nearer to the leader, or move it with: loom config set preferred-datacenters NAME."
                        : "Otherwise place the voters nearer to each other."
                )
        );

    private static WriteReport Apply(WriteReport report, TimeSpan took) =>
        With(
            report,
            WriteCause.Apply,
            report.Member,
            $"{report.Member} took {Text(took)} to apply this write and those before it.",
            $"Split large deletes and transactions. Check the processor load of {report.Member}."
        );

    private static WriteReport With(
        WriteReport report,
        WriteCause cause,
        string member,
        string explanation,
        string advice
    ) => report with { Cause = cause, CauseMember = member, Explanation = explanation, Advice = advice };

    private static string Placed(WriteReport report, string name) =>
        report.Members.FirstOrDefault(member => member.Name == name) is { } found && found.Datacenter != name
            ? $"{name} ({found.Datacenter})"
            : name;

    private static string Text(TimeSpan time) =>
        string.Create(CultureInfo.InvariantCulture, $"{time.TotalMilliseconds:0.0} ms");
}
