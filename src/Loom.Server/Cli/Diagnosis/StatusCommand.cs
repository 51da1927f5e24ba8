using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Loom.AspNetCore.Admin.Protos;
using Loom.AspNetCore.Health;
using Loom.Client.Options;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Cluster;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using ClusterService = Loom.AspNetCore.Admin.Protos.Cluster.ClusterClient;

namespace Loom.Server.Cli.Diagnosis;

/// <summary><c>loom status</c>: the map of the cluster by datacenter, and what is wrong with it.</summary>
internal static class StatusCommand
{
    private static readonly TimeSpan MemberTimeout = TimeSpan.FromSeconds(1.5);

    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "status",
            "Show the members by datacenter, and what may be lost; exit code 8 when a member is not well, 5 without a quorum, 9 when one failed"
        );
        return common.SetAction(command, async (_, session) =>
        {
            StatusSurvey survey = await StatusSurvey.TakeAsync(session);
            ClusterSummary summary = survey.Summarize();
            Write(session, survey, summary);
            return survey.Responses.Any(own => own.Failure.Length > 0) ? ExitCode.Unhealthy
                : summary.Condition == ClusterCondition.NoQuorum ? ExitCode.NoQuorum
                : summary.Condition == ClusterCondition.Degraded ? ExitCode.Warning
                : ExitCode.Ok;
        });
    }

    internal static async Task<ClusterStatusResponse> FirstAsync(CommandSession session)
    {
        try
        {
            return await session.Client.ReadAsync(
                (invoker, call) => new ClusterService(invoker).StatusAsync(new ClusterStatusRequest(), call)
            );
        }
        catch (CommandException exception) when (exception.IsUnimplemented)
        {
            throw CommandException.Failure(
                "this server speaks etcd's API but is no Loom node",
                "use: etcdctl endpoint status"
            );
        }
    }

    /// <summary>The member's own response; null: there is none.</summary>
    internal static async Task<ClusterStatusResponse?> OwnAsync(
        ClusterMember member,
        ClusterStatusResponse first,
        CommandSession session
    ) => member.Id == first.MemberId ? first : await AskAsync(member.Id, first.ClusterId, member.ClientUrls, session);

    /// <summary>Tries the addresses of one member in turn. Null: that member responds at none.</summary>
    internal static async Task<ClusterStatusResponse?> AskAsync(
        ulong member,
        ulong cluster,
        IEnumerable<string> urls,
        CommandSession session
    )
    {
        foreach (string url in urls.Where(session.Client.MayFollow))
        {
            try
            {
                await using CommandClient client = session.Client.At([url], MemberTimeout);
                ClusterStatusResponse own = await client.ReadAsync(
                    (invoker, call) => new ClusterService(invoker).StatusAsync(new(), call)
                );

                // Behind a wrong or shared address another member may respond: its figures are not this one's.
                if (own.MemberId == member && own.ClusterId == cluster)
                {
                    return own;
                }
            }
            catch (CommandException)
            {
                // The next address, or none.
            }
        }

        return null;
    }

    private static void Write(CommandSession session, StatusSurvey survey, ClusterSummary summary)
    {
        (ClusterStatusResponse newest, StatusRow[] rows, _) = survey;
        ulong leader = newest.LeaderId;
        long committed = rows.Max(r => r.Own?.CommitIndex ?? 0);
        if (session.Data.IsJson)
        {
            session.Data.Json(Json(survey, summary, rows.Select(row => Json(row, survey, session, committed))));
            return;
        }

        // Scripts read the rows of the plain form from its first line.
        string[] headline = summary.Condition == ClusterCondition.Ok ? [] : [summary.Headline];
        if (session.Data.Mode == OutputMode.Table)
        {
            Array.ForEach(headline, session.Data.Line);
            string name = rows.FirstOrDefault(r => r.Member.Id == leader)?.Member.Name ?? "unknown";
            session.Data.Line(
                $"cluster {newest.ClusterId:x}  seen by {newest.Name}  leader {name}  term {newest.Term}  revision {rows.Max(r => r.Own?.Revision ?? 0)}  epoch {rows.Max(r => r.Own?.Epoch ?? 0)}"
            );
        }

        session.Data.Table(
            ["DATACENTER", "MEMBER", "ROLE", "TERM", "APPLIED", "LAG", "RTT", "ENDPOINT"],
            [
                .. rows.Select(r =>
                    (IReadOnlyList<string>)
                        [
                            r.Member.Datacenter,
                            r.Member.Name,
                            Role(r, survey, session),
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
            Array.ForEach(headline, session.Data.Line);
        }

        foreach (string line in survey.Responses.SelectMany(own => own.Warnings.Select(text => $"{own.Name}: {text}")))
        {
            session.Data.Line(line);
        }

        foreach (StatusRow row in rows.Where(r => r.Own is { Failure.Length: > 0 }))
        {
            session.Data.Line($"{row.Member.Name} failed: {row.Own!.Failure}");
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

        if (UpgradeLine.Of(newest, survey.Responses) is { } upgrade)
        {
            session.Data.Line(upgrade);
        }

        session.Data.Line(
            survey.HasQuorum ? survey.Placement
            : newest is { ClusterId: 0, Problem.Length: > 0 } ? $"{newest.Name}: {newest.Problem}."
            : newest.ClusterId == 0 ? "It forms once every voter of the list is started, and the others reach it."
            : "No member that responded has a quorum, so their writes and linearizable reads wait. Look on the machines of the others. Start those that have stopped, or repair their connections."
        );
    }

    /// <summary>A member that is away is away for all others: one line then, not one for each of them.</summary>
    private static IEnumerable<string> Unconnected(StatusRow[] rows) =>
        rows.SelectMany(row =>
                row.Own?.Members.Where(m => m.Trouble.Length > 0).Select(m => (By: row.Member.Name, To: m)) ?? []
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

    private static StatusOutput Json(
        StatusSurvey survey,
        ClusterSummary summary,
        IEnumerable<MemberStatusOutput> members
    )
    {
        (ClusterStatusResponse newest, StatusRow[] rows, _) = survey;
        string? NameOf(ulong id) => rows.FirstOrDefault(r => r.Member.Id == id)?.Member.Name;
        return new(
            $"{newest.ClusterId:x}",
            Leader: NameOf(newest.LeaderId),
            SeenBy: newest.Name,
            survey.HasQuorum,
            Healthy: summary.Condition == ClusterCondition.Ok,
            summary.Headline,
            newest.Placement,
            newest.PlacementGoal,
            summary.CanLoseVoters,
            summary.CanLoseDatacenter,
            newest.SizeInUseBytes,
            newest.QuotaBytes,
            survey.Responses.Select(own => own.FeatureLevel).DefaultIfEmpty().Max(),
            newest.ReadLeaseMilliseconds,
            survey.Responses.Sum(own => own.Observers),
            newest.Alarms.Select(alarm => new AlarmOutput(alarm.Kind, $"{alarm.MemberId:x}", NameOf(alarm.MemberId))),
            members,
            DataWriter.NullIfEmpty(survey.Leader?.Autopilot ?? "")
        );
    }

    private static MemberStatusOutput Json(StatusRow row, StatusSurvey survey, CommandSession session, long committed)
    {
        ClusterStatusResponse? own = row.Own;
        ClusterMember? seen = survey.Leader?.Members.FirstOrDefault(m => m.Id == row.Member.Id);
        IEnumerable<ClusterMember>? unreached = own?.Members.Where(m => m.Trouble.Length > 0);
        return new(
            $"{row.Member.Id:x}",
            row.Member.Name,
            row.Member.Datacenter,
            row.Member.Role,
            Reachable: own is not null,
            survey.IsHeard(row),
            State: Role(row, survey, session),
            own?.Term,
            own?.LastIndex,
            own?.CommitIndex,
            own?.AppliedIndex,
            own is null ? null : Lag(row, committed),
            own?.Revision,
            own?.Epoch,
            own is null ? null : Convert.ToHexStringLower(own.ApplyHash.Span),
            own?.Failure,
            own?.DiskFreeBytes,
            own?.SpaceRefusal,
            own?.Version,
            own?.Warnings,
            ReadLeaseLines.Holds(row, survey),
            own?.LocalReads,
            own?.LeaderReads,
            own?.Observers,
            seen is { RttMilliseconds: > 0 } ? Math.Round(seen.RttMilliseconds, 3) : null,
            UpgradeLine.VersionOf(row.Member, survey.Responses) is > 0 and int version ? version : null,
            unreached is null ? null : new NamedValues(unreached.Select(m => (m.Name, JsonValue.Create(m.Trouble)))),
            row.Member.ClientUrls
        );
    }

    /// <summary>What it does now, and what it is for where that differs.</summary>
    private static string Role(StatusRow row, StatusSurvey survey, CommandSession session) =>
        row.Own switch
        {
            null when survey.IsHeard(row) && row.Member.ClientUrls.All(SocketUrl.IsMeant) =>
                $"{row.Member.Role}, no client port",
            null when survey.IsHeard(row) && !row.Member.ClientUrls.Any(session.Client.MayFollow) =>
                $"{row.Member.Role}, not asked without TLS",
            null => $"{row.Member.Role}, no response",
            { Failure.Length: > 0 } => "failed",
            _ when row.Member.Id == survey.Newest.LeaderId => "leader",
            { NoQuorum: true } => $"{row.Member.Role}, no quorum",
            _ => row.Member.Role,
        };

    private static long Lag(StatusRow row, long committed) => Math.Max(0, committed - row.Own!.AppliedIndex);

    private static string Number(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "-";

    private static string Rtt(StatusRow row, ClusterStatusResponse? leaderView) =>
        leaderView?.Members.FirstOrDefault(m => m.Id == row.Member.Id) is { RttMilliseconds: > 0 } seen
            ? string.Create(CultureInfo.InvariantCulture, $"{seen.RttMilliseconds:0.0} ms")
            : "-";
}
