using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.Raft;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Describes the data directory of a stopped member for a bug report. It only reads the files, and copies none, because
/// they hold keys and values.
/// </summary>
internal static class DirectoryReport
{
    /// <summary>The max number of files that are listed. The report says so if there are more.</summary>
    private const int MaxFiles = 20_000;

    /// <summary>
    /// Adds the description of a directory to the archive. A part that cannot be read is noted as missing, and the
    /// others are still collected.
    /// </summary>
    public static void Add(ReportArchive archive, string directory)
    {
        string folder = archive.NewFolder("directories", Path.GetFileName(directory));
        Try(archive, $"the list of files of {directory}", () => AddFiles(archive, folder, directory));
        Try(archive, $"identity, log and checkpoints of {directory}", () => AddVerified(archive, folder, directory));
        Try(archive, $"the events of {directory}", () => AddEvents(archive, folder, directory));
    }

    /// <summary>Returns whether a directory has the files that every member writes first.</summary>
    public static bool IsDataDirectory(string directory) =>
        File.Exists(Path.Combine(directory, "lock"))
        && (File.Exists(Path.Combine(directory, "cluster")) || Directory.Exists(Path.Combine(directory, "raft")));

    private static void Try(ReportArchive archive, string what, Action add)
    {
        try
        {
            add();
        }
        catch (Exception failure) when (failure is LoomException or IOException or UnauthorizedAccessException)
        {
            archive.Miss(what, failure.Message);
        }
    }

    private static void AddFiles(ReportArchive archive, string folder, string directory)
    {
        // Do not follow links, because they may form a cycle, or lead to files that are not Loom's.
        EnumerationOptions below = new()
        {
            RecurseSubdirectories = true,
            AttributesToSkip = FileAttributes.ReparsePoint,
        };
        FileInfo[] files = [.. new DirectoryInfo(directory).EnumerateFiles("*", below).Take(MaxFiles + 1)];
        archive.Add(
            $"{folder}/files.txt",
            string.Concat(
                files
                    .Take(MaxFiles)
                    .OrderBy(file => file.FullName, StringComparer.Ordinal)
                    .Select(file =>
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{Path.GetRelativePath(directory, file.FullName)}\t{file.Length}\t{file.LastWriteTimeUtc:yyyy-MM-ddTHH:mm:ssZ}\n"
                        )
                    )
            )
        );
        if (files.Length > MaxFiles)
        {
            archive.Miss($"some names of files in {directory}", $"it has more than {MaxFiles} files");
        }
    }

    private static void AddVerified(ReportArchive archive, string folder, string directory)
    {
        LoomDirectoryReport report = LoomDirectory.Verify(directory);
        report = report with { Raft = report.Raft with { Token = "(left out)" } };
        archive.Add($"{folder}/verify.txt", OutputMode.Table, data => VerifyCommand.Write(data, report));
        archive.Add($"{folder}/verify.json", OutputMode.Json, data => data.Json(VerifyOutput.Of(report)));
        if (report.Raft.Log is { } log)
        {
            archive.Add($"{folder}/members.txt", string.Concat(log.Configuration.Members.Select(Line)));
        }
    }

    private static string Line(Member member) =>
        $"{member.Id}\t{member.Name}\t{member.Datacenter}\t{member.Role}\t{string.Join(',', member.PeerUrls)}\n";

    private static void AddEvents(ReportArchive archive, string folder, string directory) =>
        archive.Add(
            $"{folder}/events.txt",
            EventLines.Of(LoomDirectory.ReadEvents(directory).Select(EventsService.Describe))
        );
}
