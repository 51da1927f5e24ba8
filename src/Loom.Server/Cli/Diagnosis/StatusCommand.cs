using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Loom.AspNetCore.Doctor;
using Loom.Client.Options;
using Loom.Server.Cli.Cluster;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Server.Hosting;
using Loom.Store.Backups;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Defines <c>loom status</c>, which shows the members by datacenter, and what is wrong with the cluster.
/// </summary>
internal static class StatusCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "status",
            "Show the members by datacenter, and what may be lost; exit code 8 for a warning, 9 for a critical finding, 5 without a quorum"
        );
        return common.SetAction(command, async (_, session) =>
        {
            StatusSurvey survey = await SurveyAsync(session);
            ClusterSummary summary = survey.Summarize();
            Write(session, survey, summary);
            return survey.Responses.Any(own => own.Failure is not null) ? ExitCode.Unhealthy
                : summary.HasQuorum ? DoctorReport.ExitOf(summary.Severity)
                : ExitCode.NoQuorum;
        });
    }

    /// <summary>Asks the members. If none responds because the one on this machine is being restored, the error says so.</summary>
    private static async Task<StatusSurvey> SurveyAsync(CommandSession session)
    {
        try
        {
            return await StatusSurvey.TakeAsync(session);
        }
        catch (CommandException exception) when (exception.ExitCode == ExitCode.Unreachable)
        {
            foreach (string endpoint in session.Client.Endpoints)
            {
                if (
                    int.TryParse(endpoint.TrimEnd('/').Split(':')[^1], CultureInfo.InvariantCulture, out int port)
                    && await RestoreStatus.ReadAsync(port) is { } restore
                )
                {
                    throw CommandException.Unreachable(
                        $"no member serves yet. On this machine, {TerminalText.Cell(restore)}",
                        "wait: the member opens its client port when the restore has ended"
                    );
                }
            }

            throw;
        }
    }

    private static void Write(CommandSession session, StatusSurvey survey, ClusterSummary summary)
    {
        (MemberReport newest, StatusRow[] rows, _) = survey;
        long committed = rows.Max(r => r.Own?.CommitIndex ?? 0);
        if (session.Data.IsJson)
        {
            session.Data.Json(Json(survey, summary, rows.Select(row => Json(row, survey, session, committed))));
            return;
        }

        // In the plain form the heading comes after the rows, because scripts read the rows from the first line on.
        string[] headline = summary.Severity == Severity.Note ? [] : [summary.Headline];
        string[] heading = [.. headline, ClusterLine(newest, rows), ReachLine(survey.WithHistory)];
        if (session.Data.Mode == OutputMode.Table)
        {
            Array.ForEach(heading, session.Data.Line);
        }

        session.Data.Table(
            ["DATACENTER", "MEMBER", "ROLE", "TERM", "APPLIED", "LAG", "RTT", "ENDPOINT"],
            [
                .. rows.Select(r =>
                    (IReadOnlyList<string>)
                        [
                            r.Member.Datacenter,
                            r.Member.Name,
                            Role(r, survey, session) + (r.Member.Change is { } change ? $", {change}" : ""),
                            Number(r.Own?.Term),
                            Number(r.Own?.AppliedIndex),
                            Number(r.Own is null ? null : Lag(r, committed)),
                            Rtt(r, survey.Leader),
                            string.Join(' ', r.Member.ClientUrls),
                        ]
                ),
            ]
        );
        if (session.Data.Mode != OutputMode.Table)
        {
            Array.ForEach(heading, session.Data.Line);
        }

        foreach (FindingOutput finding in summary.Findings.Select(DoctorReport.Describe))
        {
            session.Data.Line($"{finding.Severity} {finding.Code}: {finding.Seen}");
        }

        foreach (string line in Unconnected(rows))
        {
            session.Data.Line(line);
        }

        foreach (
            string line in SpaceLines.Of(newest, survey.Responses, withSizes: session.Data.Mode == OutputMode.Table)
        )
        {
            session.Data.Line(line);
        }

        foreach (string line in ReadLeaseLines.Of(survey))
        {
            session.Data.Line(line);
        }

        if (ObserverLine.Of(survey.Responses) is { } observers)
        {
            session.Data.Line(observers);
        }

        if (
            session.Data.Mode == OutputMode.Table
            && survey.Leader is { Autopilot: { Length: > 0 } autopilot }
            && autopilot != Raft.Topology.AutopilotAdvice.Idle.Reason
        )
        {
            session.Data.Line($"autopilot: {autopilot}");
        }

        if (session.Data.Mode == OutputMode.Table && FailoverLine(survey) is { } failover)
        {
            session.Data.Line(failover);
        }

        if (UpgradeLine.Of(newest, survey.Responses) is { } upgrade)
        {
            session.Data.Line(upgrade);
        }

        session.Data.Line(
            summary.HasQuorum ? summary.Placement
            : newest is { ClusterId: 0, Failure: { } failure } ? $"{newest.Name} failed: {failure}"
            : newest is { ClusterId: 0, Problem.Length: > 0 } ? $"{newest.Name}: {newest.Problem}."
            : newest.ClusterId == 0 ? "It forms once every voter of the list is started, and the others reach it."
            : "No member that responded has a quorum, so their writes and linearizable reads wait. Look on the machines of the others. Start those that have stopped, or repair their connections."
        );
    }

    private static string ClusterLine(MemberReport newest, StatusRow[] rows)
    {
        string leader = rows.FirstOrDefault(r => r.Member.Id == newest.LeaderId)?.Member.Name ?? "unknown";
        ulong cluster = newest.ClusterId == 0 ? newest.HeardClusterId : newest.ClusterId;
        return $"cluster {cluster:x}  seen by {newest.Name}  leader {leader}  term {newest.Term}  revision {rows.Max(r => r.Own?.Revision ?? 0)}  epoch {rows.Max(r => r.Own?.Epoch ?? 0)}";
    }

    /// <summary>Says how far back one can go, with times that <c>loom revert</c> takes as they are printed.</summary>
    private static string ReachLine(MemberReport newest)
    {
        string copy = newest.CopyOf is { } original ? $"a copy of the cluster {original}; " : "";
        string history =
            newest.HistorySince is { } since
                ? $"history reaches back to {since.UtcDateTime:s}Z (revision {Math.Max(1, newest.CompactRevision)})"
            : newest is { AppliedIndex: 0, HeardClusterId: not 0 }
                ? "history is unknown, because no member that responded has data"
            : "history has no write yet";
        string archive = newest.ArchivedFrom is { } from
            ? $"; the archive reaches back to {ArchiveErrors.Text(from)}"
            : "";
        return copy + history + archive;
    }

    private static string? FailoverLine(StatusSurvey survey) =>
        survey.Leader is { } leader && survey.Rows.FirstOrDefault(r => r.Member.Id == leader.SuccessorId) is { } next
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"failover: if {leader.Name} dies now, {next.Member.Name} takes over in about {leader.FailoverMilliseconds} ms"
            )
            : null;

    /// <summary>
    /// Returns a line for each member to which others have no connection. A member that is down is down for all others,
    /// so the members that report the same error about it share one line.
    /// </summary>
    private static IEnumerable<string> Unconnected(StatusRow[] rows) =>
        rows.SelectMany(row =>
                row.Own?.Members.Where(m => m.Trouble is not null).Select(m => (By: row.Member.Name, To: m)) ?? []
            )
            .GroupBy(pair => (pair.To.Id, pair.To.Trouble))
            .Select(same =>
            {
                string[] others = [.. same.Skip(1).Select(pair => pair.By)];
                string also =
                    others.Length == 0
                        ? ""
                        : $" (nor {(others.Length == 1 ? "has" : "have")} {string.Join(", ", others)})";
                return $"{same.First().By} has no connection with {MemberTable.NameOf(same.First().To)}: {same.Key.Trouble}{also}";
            });

    private static StatusOutput Json(StatusSurvey survey, ClusterSummary summary, IEnumerable<StatusRowOutput> members)
    {
        (MemberReport newest, StatusRow[] rows, _) = survey;
        string? NameOf(ulong id) => rows.FirstOrDefault(r => r.Member.Id == id)?.Member.Name;
        return new(
            $"{newest.ClusterId:x}",
            Leader: NameOf(newest.LeaderId),
            SeenBy: newest.Name,
            summary.HasQuorum,
            Healthy: summary.Severity == Severity.Note,
            summary.Headline,
            summary.Findings.Select(DoctorReport.Describe),
            summary.Placement,
            newest.PlacementGoal,
            summary.CanLoseVoters,
            summary.CanLoseDatacenter,
            newest.SizeInUseBytes,
            newest.QuotaBytes,
            survey.WithHistory.HistorySince,
            survey.WithHistory.ArchivedFrom,
            survey.WithHistory.CopyOf,
            survey.Responses.Select(own => own.FeatureLevel).DefaultIfEmpty().Max(),
            newest.ReadLeaseMilliseconds,
            survey.Responses.Sum(own => own.Observers),
            newest.Alarms.Select(alarm => new AlarmOutput(alarm.Kind, $"{alarm.MemberId:x}", NameOf(alarm.MemberId))),
            members,
            survey.Leader?.Autopilot,
            Successor: NameOf(survey.Leader?.SuccessorId ?? 0),
            survey.Leader is { SuccessorId: not 0 } ? survey.Leader.FailoverMilliseconds : null
        );
    }

    private static StatusRowOutput Json(StatusRow row, StatusSurvey survey, CommandSession session, long committed)
    {
        MemberReport? own = row.Own;
        ClusterMember? seen = survey.Leader?.Members.FirstOrDefault(m => m.Id == row.Member.Id);
        return new(
            $"{row.Member.Id:x}",
            row.Member.Name,
            row.Member.Datacenter,
            row.Member.Role,
            row.Member.Change,
            Reachable: own is not null,
            survey.IsHeard(row),
            State: Role(row, survey, session),
            own is null ? null : Lag(row, committed),
            ReadLeaseLines.Holds(row, survey),
            seen?.RttMilliseconds,
            UpgradeLine.VersionOf(row.Member, survey.Responses) is > 0 and int version ? version : null,
            row.Member.ClientUrls,
            own is null ? null : JsonSerializer.SerializeToElement(own, ReportJson.Default.MemberReport)
        );
    }

    /// <summary>
    /// Returns the text of the ROLE column: "leader" or "failed", or else the member's configured role, with a remark
    /// if it has no quorum or gave no report.
    /// </summary>
    private static string Role(StatusRow row, StatusSurvey survey, CommandSession session) =>
        row.Own switch
        {
            null when survey.IsHeard(row) && row.Member.ClientUrls.All(SocketUrl.IsMeant) =>
                $"{row.Member.Role}, no client port",
            null when survey.IsHeard(row) && !row.Member.ClientUrls.Any(session.Client.MayFollow) =>
                $"{row.Member.Role}, not asked without TLS",
            null => $"{row.Member.Role}, no response",
            { Failure.Length: > 0 } => "failed",
            { HeardClusterId: not 0 } => $"{row.Member.Role}, no data",
            _ when row.Member.Id == survey.Newest.LeaderId => "leader",
            { NoQuorum: true } => $"{row.Member.Role}, no quorum",
            _ => row.Member.Role,
        };

    private static long Lag(StatusRow row, long committed) => Math.Max(0, committed - row.Own!.AppliedIndex);

    private static string Number(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "-";

    private static string Rtt(StatusRow row, MemberReport? leaderView) =>
        leaderView?.Members.FirstOrDefault(m => m.Id == row.Member.Id) is { RttMilliseconds: > 0 } seen
            ? string.Create(CultureInfo.InvariantCulture, $"{seen.RttMilliseconds:0.0} ms")
            : "-";
}
