using System.CommandLine;
using Loom.Raft;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Backups;

/// <summary><c>loom verify PATH</c>: checks every checksum of what lies on a disk, and changes nothing.</summary>
internal static class VerifyCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Argument<string> path = new("path")
        {
            Description = "a backup, or the data directory of a member that does not run",
        };
        Command command = new(
            "verify",
            "Check every checksum of a backup, or of a data directory and whether a member would start from it; exit code 1 if it is damaged"
        );
        command.Arguments.Add(path);
        BackupKeyOption key = new(command);
        return common.SetAction(command, async (parsed, session) =>
        {
            string name = parsed.GetValue(path)!;
            bool isBackup = BackupPlace.IsUrl(name) || File.Exists(name);
            if (!isBackup && !Directory.Exists(name))
            {
                throw CommandException.Failure(
                    $"there is no file or directory {name}",
                    "name a backup, or the --data-dir of a member"
                );
            }

            return await LocalFiles.RunAsync(() =>
                isBackup ? VerifyBackup(name, key.Load(parsed, session), session) : VerifyDirectory(name, session.Data)
            );
        });
    }

    private static int VerifyBackup(string path, LoomBackupKeys? keys, CommandSession session)
    {
        (LoomBackupStorage storage, string name) = BackupPlace.OfOne(path);
        BackupText.Write(
            session.Data,
            LoomBackup.Verify(storage.SourceOf(name, session.CancellationToken), keys, session.CancellationToken)
        );
        return ExitCode.Ok;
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
