using System.CommandLine;
using System.Globalization;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>Defines <c>loom debug collect [DIR...]</c>, which writes one archive for a bug report.</summary>
internal static class DebugCommand
{
    /// <summary>
    /// The default time to wait for a member. It is longer than the doctor's, because a report should be complete
    /// rather than quick.
    /// </summary>
    private static readonly TimeSpan UsualWait = TimeSpan.FromSeconds(10);

    public static Command Create(CommandLineOptions common)
    {
        DurationOption wait = DoctorCommand.WaitOption(UsualWait);
        Command collect = new(
            "collect",
            "Write one archive for a bug report, without keys, values or secrets; exit code 9 if no member gave facts"
        );
        Argument<string[]> directories = collect.Argument<string[]>(
            "directories",
            "data directories of stopped members; without any, the running cluster is asked",
            ArgumentArity.ZeroOrMore
        );
        Option<string?> file = collect.Option<string?>(
            "--file",
            "the archive to write [loom-debug-TIME.tar.gz]",
            helpName: "file"
        );
        Option<bool> force = collect.Flag("--force", "replace the file if it exists");
        collect.Add(wait);
        common.SetAction(collect, async (parsed, session) =>
        {
            DateTimeOffset now = DateTimeOffset.UtcNow;
            string path = parsed.GetValue(file) is { Length: > 0 } named
                ? named
                : string.Create(CultureInfo.InvariantCulture, $"loom-debug-{now:yyyyMMdd-HHmmss}.tar.gz");
            string[] stopped = [.. (parsed.GetValue(directories) ?? []).Select(Existing).Distinct()];
            RequireFree(path, parsed.GetValue(force), stopped);
            ReportArchive archive = new(now);
            bool hasMembers = await FillAsync(archive, session, stopped, wait.Read(parsed));
            return await LocalFiles.RunAsync(() =>
            {
                archive.Save(path, parsed.GetValue(force));
                Tell(session.Data, path, archive);
                return hasMembers ? ExitCode.Ok : ExitCode.Unhealthy;
            });
        });
        return new Command("debug", "Gather what a bug report needs") { collect };
    }

    /// <summary>
    /// Fills the archive from the directories of stopped members or, if none is named, from the running cluster.
    /// </summary>
    /// <returns>False if no member supplied anything.</returns>
    private static async Task<bool> FillAsync(
        ReportArchive archive,
        CommandSession session,
        string[] stopped,
        TimeSpan wait
    )
    {
        if (stopped.Length == 0)
        {
            return await OnlineReport.AddAsync(archive, session, wait);
        }

        foreach (string directory in stopped)
        {
            // Verifying reads every file, and cannot be cancelled. It changes nothing, so it may be left running.
            await Task.Run(() => DirectoryReport.Add(archive, directory)).WaitAsync(session.CancellationToken);
        }

        return true;
    }

    private static string Existing(string directory) =>
        Directory.Exists(directory)
            ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(directory))
            : throw CommandException.Failure(
                $"there is no directory {directory}; nothing was collected",
                "name the --data-dir of a stopped member; to name the archive, write --file FILE"
            );

    private static void RequireFree(string path, bool replace, string[] stopped)
    {
        if (!replace && File.Exists(path))
        {
            throw CommandException.Failure(
                $"{path} exists; nothing was collected",
                "name another file with --file, or replace it with --force"
            );
        }

        for (string? at = Path.GetDirectoryName(Path.GetFullPath(path)); at is not null; at = Path.GetDirectoryName(at))
        {
            if (stopped.Contains(at) || DirectoryReport.IsDataDirectory(at))
            {
                throw CommandException.Failure(
                    $"the archive would lie in the data directory {at}; nothing was collected",
                    "name a file outside of it with --file"
                );
            }
        }
    }

    private static void Tell(DataWriter data, string path, ReportArchive archive) =>
        data.Facts(
            new ReportOutput(path, archive.Files, archive.Missing),
            [("file", path), .. archive.Missing.Select(missing => ("missing", missing))]
        );
}
