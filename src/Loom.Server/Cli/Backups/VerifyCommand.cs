using System.CommandLine;
using Loom.Raft;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Defines <c>loom verify DIR</c>, which checks every checksum of a data directory, and changes nothing.
/// </summary>
internal static class VerifyCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "verify",
            "Check every checksum of a data directory, and whether a member would start from it; exit code 1 if it is damaged, or needs another version of Loom"
        );
        Argument<string> path = command.Argument<string>(
            "directory",
            "the data directory of a member that does not run"
        );
        return common.SetLocalAction(command, (parsed, session) =>
        {
            string name = parsed.GetValue(path)!;
            return Directory.Exists(name)
                ? LocalFiles.RunAsync(() => VerifyDirectory(name, session.Data))
                : throw CommandException.Failure(
                    // Do not print a URL, because it may hold a password.
                    BackupPlace.IsUrl(name)
                        ? "a URL is no data directory"
                        : $"there is no directory {name}",
                    "name the --data-dir of a member; to check a backup, run: loom backup test FILE"
                );
        });
    }

    private static int VerifyDirectory(string path, DataWriter data)
    {
        LoomDirectoryReport report = LoomDirectory.Verify(path);
        if (data.IsJson)
        {
            data.Json(VerifyOutput.Of(report));
        }
        else
        {
            Write(data, report);
        }

        return report is { WouldStart: true, Damage.Count: 0 } ? ExitCode.Ok : ExitCode.Failure;
    }

    internal static void Write(DataWriter data, LoomDirectoryReport report)
    {
        RaftDirectoryReport raft = report.Raft;
        data.Fact("directory", report.Path);
        data.Fact("member", raft.Name is null ? "unknown" : $"{raft.Name} ({raft.MemberId}), token {raft.Token}");
        data.Fact("cluster", raft.ClusterId == 0 ? "not formed" : $"{raft.ClusterId:x}");
        if (raft.Log is { } log)
        {
            data.Fact(
                "log",
                $"entries {log.BaseIndex + 1} to {log.LastIndex}, committed {log.CommitHint} at least, term {log.Term}; {log.Segments} segments, {log.Bytes} bytes"
            );
        }

        foreach (CheckpointReport checkpoint in report.Checkpoints)
        {
            data.Fact(
                checkpoint.IsInstalled ? "snapshot" : "checkpoint",
                checkpoint.Damage is not null
                    ? $"entry {checkpoint.Index}, damaged"
                    : $"entry {checkpoint.Index}, revision {checkpoint.Revision}, {BackupText.Compaction(checkpoint.CompactRevision)}; {checkpoint.Keys} keys, {checkpoint.Records} records, {checkpoint.Bytes} bytes"
            );
        }

        foreach (string damage in report.Damage)
        {
            data.Fact("damage", damage);
        }

        data.Fact("starts", (report.WouldStart ? "yes: " : "no: ") + report.Start);
    }
}
