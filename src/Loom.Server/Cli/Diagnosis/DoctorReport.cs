using System.Text.Json;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Presents the doctor's result for people, for scripts, and as an exit code.</summary>
/// <param name="Seen">The observations that were checked.</param>
/// <param name="Findings">The findings, worst first, without those that the user ignores.</param>
internal sealed record DoctorReport(Observations Seen, IReadOnlyList<Finding> Findings)
{
    public int Exit =>
        Seen.Endpoints.All(endpoint => endpoint.State == EndpointState.Down) && Seen.Cluster is null
            ? ExitCode.Unreachable
            : ExitOf(Worst);

    public static int ExitOf(Severity worst) =>
        worst switch
        {
            Severity.Critical => ExitCode.Unhealthy,
            Severity.Warning => ExitCode.Warning,
            _ => ExitCode.Ok,
        };

    public static FindingOutput Describe(Finding one) =>
        new(one.Check.Code, Name(one.Severity), one.Members, one.Check.Title, one.Seen, one.Check.Fix);

    /// <summary>
    /// The highest severity of the findings. It is critical if no member gave facts, whatever the user ignores, because
    /// then nothing is known to be healthy.
    /// </summary>
    private Severity Worst =>
        Seen.Cluster is null ? Severity.Critical : Findings.Select(f => f.Severity).DefaultIfEmpty().Max();

    private string Result => Worst == Severity.Note ? "ok" : Name(Worst);

    private string Summary
    {
        get
        {
            string examined = Seen.Cluster is { } cluster
                ? $"{cluster.Members.Count(member => member.Facts is not null)} of {Words.Count(cluster.Members.Count, "member")} examined"
                : "no member examined";
            int observers = Seen.Cluster?.Members.Sum(member => member.Facts?.Observers) ?? 0;
            string fed = observers > 0 ? $", {Words.Count(observers, "observer")} fed" : "";
            return $"{Result}: {examined}{fed}; {Count(Severity.Critical)} critical, {Words.Count(Count(Severity.Warning), "warning")}, {Words.Count(Count(Severity.Note), "note")}";
        }
    }

    public void Write(DataWriter data)
    {
        if (data.IsJson)
        {
            data.Json(Json());
        }
        else if (data.Mode == OutputMode.Plain)
        {
            // The summary comes first, because monitoring systems show the first line.
            data.Line(Summary);
            foreach (Finding one in Findings)
            {
                string[] cells =
                [
                    Name(one.Severity),
                    one.Check.Code,
                    string.Join(',', one.Members),
                    one.Seen,
                    one.Check.Fix,
                ];
                data.Line(string.Join('\t', cells.Select(OneLine)));
            }
        }
        else
        {
            WriteForPeople(data);
        }
    }

    private static string Name(Severity severity) => severity.ToString().ToLowerInvariant();

    /// <summary>
    /// Replaces control characters with spaces, because texts from other members or the system may hold tabs and line
    /// ends.
    /// </summary>
    private static string OneLine(string text) => string.Concat(text.Select(c => char.IsControl(c) ? ' ' : c));

    private int Count(Severity severity) => Findings.Count(finding => finding.Severity == severity);

    private void WriteForPeople(DataWriter data)
    {
        if (Seen.Cluster is { } cluster)
        {
            data.Line($"cluster {cluster.ClusterId}, asked through {cluster.AskedMember}");
            ReportTable.Write(data, new ClusterView(cluster));
            data.Line("");
        }

        foreach (
            IGrouping<(Severity Severity, Check Check), Finding> same in Findings.GroupBy(f => (f.Severity, f.Check))
        )
        {
            data.Line($"{Name(same.Key.Severity)} {same.Key.Check.Code}: {same.Key.Check.Title}");
            foreach (Finding one in same)
            {
                data.Line("  " + OneLine(one.Seen));
            }

            data.Line("  Fix: " + same.Key.Check.Fix);
            data.Line("");
        }

        data.Line(Summary);
    }

    private DoctorOutput Json() =>
        new(
            Result,
            Summary,
            Findings.Select(Describe),
            Seen.Cluster is { } cluster
                ? JsonSerializer.SerializeToElement(cluster, ClusterReportJson.Default.ClusterReport)
                : null
        );
}
