using System.Text;
using System.Text.Json;
using Loom.AspNetCore.Admin;
using Loom.AspNetCore.Doctor;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Collects what a running cluster reports about itself, for a bug report. It needs no quorum.</summary>
internal static class OnlineReport
{
    /// <summary>
    /// Adds the doctor's report, and the status, settings, metrics and events of each member, to the archive.
    /// </summary>
    /// <returns>False if the archive got only the doctor's report, which says why.</returns>
    /// <exception cref="CommandException">No endpoint responds, or the caller is refused.</exception>
    public static async Task<bool> AddAsync(ReportArchive archive, CommandSession session, TimeSpan wait)
    {
        await using DoctorClient doctor = new(session, wait);
        Observations seen = await doctor.ObserveAsync();
        RemoveNames(seen.Cluster);
        DoctorReport report = new(seen, AspNetCore.Doctor.Diagnosis.Of(seen));
        if (report.Exit == ExitCode.Unreachable)
        {
            throw CommandException.Unreachable(
                $"nothing was collected: {seen.Endpoints[0].Problem}",
                "name a member that runs with --endpoints, or name stopped data directories: loom debug collect DIR"
            );
        }

        archive.Add("doctor.txt", OutputMode.Table, report.Write);
        archive.Add("doctor.json", OutputMode.Json, report.Write);
        if (seen.Cluster is not { } cluster)
        {
            archive.Miss(
                "everything about the members",
                "no endpoint could gather it (see doctor.txt). Stop the members, and run: loom debug collect DIR"
            );
            return false;
        }

        CollectResponse? records = await RecordsAsync(archive, doctor);
        foreach (ExaminedMember member in cluster.Members)
        {
            Add(archive, member, records);
        }

        return true;
    }

    /// <summary>
    /// Removes the key prefix and the user names from the facts, because a bug report goes to strangers.
    /// </summary>
    private static void RemoveNames(ClusterReport? cluster)
    {
        cluster?.LargestPrefix = null;
        foreach (ExaminedMember member in cluster?.Members ?? [])
        {
            member.Facts?.Root?.TopWriter = null;
        }
    }

    private static async Task<CollectResponse?> RecordsAsync(ReportArchive archive, DoctorClient doctor)
    {
        try
        {
            CollectResponse records = await doctor.CollectAsync();
            archive.Add("events.txt", EventLines.Of(records.Events));
            if (records.EventsLeftOut > 0)
            {
                archive.Miss(Words.Count(records.EventsLeftOut, "older event"), "the archive keeps only the newest");
            }

            return records;
        }
        catch (CommandException failure)
        {
            archive.Miss("metrics and events", failure.Message);
            return null;
        }
    }

    private static void Add(ReportArchive archive, ExaminedMember member, CollectResponse? records)
    {
        if (member.Facts is not { Root: { } root } facts)
        {
            archive.Miss($"status, settings, metrics and events of {member.Name}", member.Problem ?? "no response");
            return;
        }

        string folder = archive.NewFolder("members", member.Name);
        archive.Add($"{folder}/version.txt", $"loom {facts.Version}\n{root.Process.Runtime}\n{root.Process.System}\n");
        archive.Add($"{folder}/status.json", Indented(facts));
        archive.Add(
            $"{folder}/settings.txt",
            Lines("LoomOptions.", root.Settings) + Lines("--", root.Port?.Settings ?? [])
        );
        CollectedMetrics? metrics = records?.Metrics.FirstOrDefault(one => $"{one.MemberId:x}" == member.Id);
        if (metrics is { Problem: "" })
        {
            archive.Add($"{folder}/metrics.txt", metrics.Text.ToStringUtf8());
        }
        else if (records is not null)
        {
            archive.Miss(
                $"metrics of {member.Name}",
                root.Port is null && member.ClientUrls.Count == 0
                    ? "it has no client port"
                    : metrics?.Problem ?? "no response"
            );
        }
    }

    private static string Lines(string prefix, SortedDictionary<string, string> settings) =>
        string.Concat(settings.Select(setting => $"{prefix}{setting.Key}\t{setting.Value}\n"));

    private static string Indented(MemberReport status)
    {
        using MemoryStream bytes = new();
        using (Utf8JsonWriter json = new(bytes, new JsonWriterOptions { Indented = true }))
        {
            JsonSerializer.Serialize(json, status, ReportJson.Default.MemberReport);
        }

        return Encoding.UTF8.GetString(bytes.ToArray()) + "\n";
    }
}
