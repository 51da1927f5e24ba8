using System.CommandLine;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Cluster;
using Loom.Server.Cli.Data;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Cli.Import;
using Loom.Server.Cli.Maps;
using Loom.Server.Cli.Revert;
using Loom.Server.Cli.Security;
using Loom.Server.Cli.Shell;

namespace Loom.Server.Cli;

/// <summary>The commands under one heading of <c>loom --help</c>, each with a few words for that list.</summary>
internal sealed record CommandGroup(string Title, (Command Command, string Brief)[] Commands)
{
    /// <summary>Creates all commands of <c>loom</c>, in their groups.</summary>
    /// <param name="common">The options that the commands share.</param>
    /// <param name="context">The streams and the environment of the process.</param>
    /// <param name="others">The demo command, if this process can start nodes.</param>
    public static CommandGroup[] All(
        CommandLineOptions common,
        CommandContext context,
        IReadOnlyList<Command> others
    ) =>
        [
            new("Run", [(Serve(), "run a node"), .. others.Select(demo => (demo, "survive a dead datacenter"))]),
            new(
                "Keys",
                [
                    (KvCommands.Put(common), "write a value"),
                    (KvCommands.Get(common), "read a key or a range"),
                    (KvCommands.Delete(common), "delete keys"),
                    (WatchCommand.Create(common), "follow changes"),
                    (HistoryCommand.Create(common), "a key's past values"),
                    (DiffCommand.Create(common), "compare two revisions"),
                    (RevertCommand.Create(common), "undo a mistake"),
                    (LeaseCommands.Create(common), "keys that expire"),
                    (LockCommand.Create(common), "run under a lock"),
                    (MapCommands.Create(common), "records and indexes"),
                    (JobCommands.Create(common), "queues and their jobs"),
                    (CompactCommand.Create(common), "drop old history"),
                ]
            ),
            new(
                "Cluster",
                [
                    (MemberCommands.Create(common), "add, remove, replace"),
                    (ConfigCommands.Create(common), "the cluster's settings"),
                    (AlarmCommands.Create(common), "list and disarm alarms"),
                ]
            ),
            new(
                "Diagnosis",
                [
                    (StatusCommand.Create(common), "how the members are"),
                    (DoctorCommand.Create(common), "find faults, with fixes"),
                    (WhyCommand.Create(common), "why writes are slow"),
                    (EventsCommand.Create(common), "what has happened"),
                    (DebugCommand.Create(common), "write a bug report"),
                    (VerifyCommand.Create(common), "check a data directory"),
                ]
            ),
            new(
                "Backups",
                [
                    (BackupCommands.Create(common), "save, test, restore"),
                    (ImportCommand.Create(common), "move in from etcd"),
                    (RecoverCommand.Create(common), "after a lost majority"),
                    (ResumeCommand.Create(common), "jobs after a restore"),
                ]
            ),
            new(
                "Access",
                [
                    (CertsCommands.Create(common), "make certificates"),
                    (AuthSwitchCommands.Create(common), "require a login"),
                    (UserCommands.Create(common), "users and passwords"),
                    (RoleCommands.Create(common), "rights to keys"),
                    (AuditCommand.Create(common, context), "who changed what"),
                    (EraseCommand.Create(common), "wipe deleted values"),
                ]
            ),
            new(
                "Shell",
                [
                    (ContextCommands.Create(common, context), "names for clusters"),
                    (CompletionCommand.Create(context), "complete with Tab"),
                    (VersionText.Create(common), "show the version"),
                    (ExplainCommand.Create(common), "look up an error code"),
                    (ManualCommand.Create(context), "write the man pages"),
                ]
            ),
        ];

    private static Command Serve() =>
        new("serve", "Run a node (loom serve --help lists its settings)") { TreatUnmatchedTokensAsErrors = false };
}
