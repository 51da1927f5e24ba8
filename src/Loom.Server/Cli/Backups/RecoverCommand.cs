using System.CommandLine;
using Loom.Platform;
using Loom.Raft;
using Loom.Server.Cli.Cluster;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Backups;

/// <summary>
/// Runs <c>loom recover</c>, for a cluster that has lost its quorum. It says which of the surviving data directories
/// and archives holds the most, and on request creates a new cluster from that one. It changes none of them.
/// </summary>
internal sealed class RecoverCommand
{
    private readonly Argument<string[]> sources = new("source")
    {
        Arity = ArgumentArity.OneOrMore,
        Description =
            "data directories of stopped members, and reports of those on other machines (loom recover DIR -o json > FILE)",
    };
    private readonly MemberOptions member = new();
    private readonly Option<string?> backup = new("--backup")
    {
        HelpName = "file",
        Description =
            "where to write the backup of the state, from which further members are restored [DATA-DIR.backup]",
    };
    private readonly Option<long> bump = new("--bump-revision")
    {
        DefaultValueFactory = _ => LoomBackup.DefaultRevisionBump,
        Description = "raise the revision by this much, and count all older ones as compacted",
    };
    private readonly Option<string?> acceptRisk = new("--accept-risk")
    {
        HelpName = "reason",
        Description = "use a damaged or outdated directory if it holds most, or begin anew although a quorum is left",
    };
    private readonly Option<string?> lost = new("--lost")
    {
        HelpName = "names",
        Description = "members that are lost for good, so that nothing can say what they held: a,c",
    };
    private readonly Option<bool> dryRun = new("--dry-run")
    {
        Description = "check the directories and the options, say what would be done, and do nothing",
    };

    private readonly RecoverArchives archives;

    private RecoverCommand(Command command) => archives = new RecoverArchives(command);

    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "recover",
            "When a majority of the voters is lost for good: say which surviving data directory or archive holds most; with --data-dir, make a new cluster of it"
        );
        RecoverCommand recover = new(command);
        command.Arguments.Add(recover.sources);
        recover.member.AddTo(command);
        command.AddOptions(recover.lost, recover.backup, recover.bump, recover.acceptRisk, recover.dryRun);
        return common.SetLocalAction(command, recover.RunAsync);
    }

    private async Task<int> RunAsync(ParseResult parsed, CommandSession session)
    {
        string[] paths = parsed.GetValue(sources)!;
        string[] directories = [.. paths.Where(Directory.Exists)];
        List<LoomSurvivor> examined = await LocalFiles.RunAsync(() =>
            Read(directories, paths.Except(directories), session.CancellationToken)
        );
        string[] gone = parsed
            .GetValue(lost)
            ?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            ?? [];
        List<SurvivingArchive> archived = await LocalFiles.RunAsync(() =>
            archives.ExamineAsync(
                parsed,
                session,
                examined,
                directories.Length,
                paths.Except(directories).SelectMany(SurvivorJson.ReadArchives),
                isCopy: parsed.GetValue(bump) == 0
            )
        );
        LoomRecoveryPlan plan = await LocalFiles.RunAsync(() =>
            LoomRecoveryPlan.Of(examined, gone, parsed.GetValue(acceptRisk), archived)
        );
        List<LoomSurvivor> survivors = [.. plan.Survivors];
        RecoverSteps steps = new(
            survivors,
            plan,
            paths,
            gone,
            parsed.GetValue(acceptRisk),
            archives.Given(parsed, session),
            IsLocal: plan.NewerArchive is { } newer
                ? newer.Storage is not null
                : plan.Best is { } best && survivors.IndexOf(best) < directories.Length
        );
        if (member.Given(parsed, "data-dir") is not { } target)
        {
            RecoverText.Write(session.Data, survivors, plan);
            session.Note($"note: nothing was changed. {steps.Next}");
            return plan.Best is null ? ExitCode.Failure : ExitCode.Ok;
        }

        CommandException? refusal = steps.Refusal;
        bool isDry = parsed.GetValue(dryRun);
        if (!session.Data.IsJson || isDry || refusal is not null)
        {
            RecoverText.Write(session.Data, survivors, plan);
        }

        if (refusal is not null)
        {
            throw refusal;
        }

        // The state may come from the archive. The new member is then the one whose directory is on this machine.
        LoomSurvivor self =
            plan.NewerArchive is null || survivors.IndexOf(plan.Best!) < directories.Length
                ? plan.Best!
                : survivors.Take(directories.Length).FirstOrDefault(one => one.HasState, plan.Best!);
        LoomOptions options = member.Read(parsed, Defaults(self, member.Given(parsed, "name")));
        options.BackupKeyFile = archives.KeyFile(parsed, session, survivors);
        string file = parsed.GetValue(backup) ?? Path.TrimEndingDirectorySeparator(target) + ".backup";
        if (isDry)
        {
            session.Note(
                $"note: dry run, nothing was written. {target} would be made from {plan.NewerArchive?.Place ?? plan.Best!.Path}"
            );
            return ExitCode.Ok;
        }

        LoomRestoreReport made = await LocalFiles.RunAsync(() =>
            LoomRecovery.RecoverAsync(
                plan,
                file,
                options,
                parsed.GetValue(bump),
                session.Progress.Of("recover"),
                session.CancellationToken
            )
        );
        session.Progress.Clear();
        RecoverText.WriteMade(session.Data, survivors, plan, made);
        RestoreCommand.Warn(session, made);
        Advise(session, made, SameFor(parsed, options), options.ClusterToken, isCopy: parsed.GetValue(bump) == 0);
        return ExitCode.Ok;
    }

    /// <summary>
    /// Examines the local directories, and reads the reports of remote ones. The local ones come first, because of two
    /// equal directories the first is chosen.
    /// </summary>
    private static List<LoomSurvivor> Read(
        string[] directories,
        IEnumerable<string> reports,
        CancellationToken cancellationToken
    ) =>
        [
            .. directories.Select(path => LoomRecovery.Examine(path, directories.Except([path]), cancellationToken)),
            .. reports.SelectMany(SurvivorJson.Read),
        ];

    /// <summary>
    /// Returns the default options for the new cluster: one member, with the name, token and peer URLs that it had in
    /// the old cluster. The member can thus start with its usual options. Old members are still refused, by the id of
    /// their cluster.
    /// </summary>
    private static Dictionary<string, string> Defaults(LoomSurvivor best, string? name)
    {
        name ??= best.Name;
        Dictionary<string, string> defaults = new(StringComparer.Ordinal) { ["name"] = name };
        if (best.Token is { } token)
        {
            defaults["initial-cluster-token"] = token;
        }

        if (best.Configuration!.Find(best.Member) is { PeerUrls.Count: > 0 } self)
        {
            defaults["initial-cluster"] = RecoverText.ListEntry(name, self with { Role = MemberRole.Voter });
        }

        return defaults;
    }

    /// <summary>Returns the flags with which every member of the new cluster must be restored.</summary>
    private string SameFor(ParseResult parsed, LoomOptions options) =>
        string.Concat(
            $" --initial-cluster {member.Given(parsed, "initial-cluster")} --initial-cluster-token {options.ClusterToken}",
            options.BackupKeyFile.Length == 0 ? "" : $" --backup-key-file {ShellWord.Of(options.BackupKeyFile)}",
            member.Given(parsed, "placement-goal") is { } goal ? $" --placement-goal {goal}" : "",
            parsed.GetValue(bump) == LoomBackup.DefaultRevisionBump ? "" : $" --bump-revision {parsed.GetValue(bump)}"
        );

    private static void Advise(CommandSession session, LoomRestoreReport made, string same, string token, bool isCopy)
    {
        string replaces = made.ReplacedCluster is { } id ? $" --replaces {id:x}" : "";
        foreach (Member other in made.Configuration.Members.Where(one => one.Name != made.MemberName))
        {
            session.Note(
                $"note: for {other.Name}, copy {made.Backup.Path} to its machine, and run there: loom backup restore {Path.GetFileName(made.Backup.Path)} --data-dir NEW --name {other.Name}{replaces}{same}"
            );
        }

        session.Note(
            $"note: {made.Backup.Path} holds all values{(made.Backup.EncryptionKeyId is null ? ", and is not encrypted" : "")}. Delete it once all members run"
        );
        if (isCopy)
        {
            string list = string.Join(
                ',',
                made.Configuration.Members.Select(one => RecoverText.ListEntry(one.Name, one))
            );
            session.Note(
                $"note: with --bump-revision 0 this is a copy, which replaces no cluster. To read it beside the old one, run: loom serve --name {made.MemberName} --data-dir {made.DataDirectory} --initial-cluster {list} --initial-cluster-token {token} --listen-client-urls http://127.0.0.1:FREEPORT"
            );
            return;
        }

        session.Note(
            "note: the new cluster takes the place of the old one, whose members stop for good when they hear it. To only read old data beside a cluster that serves, add --bump-revision 0"
        );
        session.Note(
            $"note: start {made.MemberName} as before, but with --data-dir {made.DataDirectory}. Keep all members of the old cluster stopped, and make no second cluster of their directories"
        );
    }
}
