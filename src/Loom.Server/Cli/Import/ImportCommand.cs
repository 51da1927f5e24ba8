using System.CommandLine;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Import;

/// <summary>
/// Defines <c>loom import</c>, which copies the state of etcd into a new cluster, with its revisions (decision 0071).
/// </summary>
internal static class ImportCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new("import", "Copy etcd into a new cluster, with revisions, history, leases and users");
        Argument<string?> file = command.Optional<string?>("file", "a file of etcdctl snapshot save");
        Option<string?> from = command.Option<string?>(
            "--from",
            "a running etcd, which is followed; for TLS or a user, name a context",
            helpName: "host:port,...|context"
        );
        Option<bool> switches = command.Flag(
            "--switch",
            "with --from: stop etcd's writes, copy the rest, and open Loom for clients"
        );
        Option<bool> noWait = command.Flag(
            "--no-wait",
            "with --switch: end at once, and do not watch etcd until it has stopped"
        );
        Option<bool> skipHash = command.Flag("--skip-hash-check", "take a file without a hash: member/snap/db");
        Option<long?> bump = command.Option<long?>(
            "--bump-revision",
            $"with a file: raise the revision by this much, and count all older ones as compacted; 0 if etcd took no write after the file [default: {LoomBackup.DefaultRevisionBump}]"
        );
        return common.SetAction(command, async (parsed, session) =>
        {
            ImportCalls client = new(session.Client, session);
            ImportTarget target = new(client);
            string? path = parsed.GetValue(file);
            string? etcd = parsed.GetValue(from);
            bool isSwitch = parsed.GetValue(switches);
            bool skipsHash = parsed.GetValue(skipHash);
            bool waits = !parsed.GetValue(noWait);
            long? revisionBump = parsed.GetValue(bump);
            try
            {
                return await LocalFiles.RunAsync(() =>
                    (path, etcd) switch
                    {
                        (not null, null) when !isSwitch && waits => FromFileAsync(
                            path,
                            !skipsHash,
                            revisionBump ?? LoomBackup.DefaultRevisionBump,
                            target,
                            session
                        ),
                        (null, not null) when !skipsHash && revisionBump is null && (isSwitch || waits) =>
                            FromEtcdAsync(etcd, isSwitch, waits, target, session),
                        _ => throw CommandException.Usage(
                            "loom import needs one source, and only the options of that source",
                            "write loom import FILE [--skip-hash-check] [--bump-revision N], or loom import --from ETCD [--switch [--no-wait]]"
                        ),
                    }
                );
            }
            catch (TakenOverException exception) when (etcd is not null && !isSwitch)
            {
                session.Note(exception.Message);
            }
            catch (TakenOverException exception)
            {
                throw CommandException.Failure(exception.Message, "see how that run ends");
            }

            return ExitCode.Ok;
        });
    }

    private static async Task<int> FromFileAsync(
        string path,
        bool needsHash,
        long bump,
        ImportTarget target,
        CommandSession session
    )
    {
        if (bump is < 0 or > long.MaxValue / 4)
        {
            throw CommandException.Usage(
                $"the revision cannot be raised by {bump}. Nothing was changed",
                $"write 0 or more; the default is {LoomBackup.DefaultRevisionBump}"
            );
        }

        using SnapshotFile file = SnapshotFile.Open(path);
        EtcdSnapshot snapshot = file.Read(needsHash, session);
        SnapshotCopy copy = new(snapshot, target, session);

        // An earlier run may have verified the copy and raised the revision. Then nothing is copied, and the revision
        // stays raised.
        await copy.RunAsync(file.Id, static () => Task.CompletedTask);
        await target.GrantAsync(snapshot.Leases);
        long keys = (await target.StatusAsync()).Keys;
        ImportProof.Require("number of keys", snapshot.Revision, snapshot.LiveKeys, keys);

        // Raise the revision, because etcd may have taken more writes after the file was saved, and its clients may
        // know those revisions (rule I4).
        long revision = Math.Max(snapshot.Revision + bump, target.Next.Main);
        ImportOutput done = ImportOutput.Of(snapshot, copy.Users, revision, keys, snapshot.Leases.Count);
        if (revision > snapshot.Revision)
        {
            target.Compacted = revision;
            await target.CompactAsync();
            done = done with { CompactRevision = revision };
        }

        await target.FinishAsync(revision, copy.EncodedUsers);
        Write(session, done);
        return ExitCode.Ok;
    }

    private static async Task<int> FromEtcdAsync(
        string from,
        bool switches,
        bool waits,
        ImportTarget target,
        CommandSession session
    )
    {
        // Ignore the connection flags and variables here. They are for Loom, and its password must not go to etcd.
        Connection connection = from.Contains(':', StringComparison.Ordinal)
            ? new() { Endpoints = from }
            : new ContextFile(session.Context.Environment).Read().Find(from);
        if (connection is { User: { } user, Password: null } && !user.Contains(':', StringComparison.Ordinal))
        {
            string password = session.Context.AskSecret($"Password of {user} at etcd: ")
                ?? throw CommandException.Usage(
                    $"the context {from} has no password for {user}. --password and LOOM_PASSWORD are for Loom",
                    $"run this on a terminal, or save the context again with: --force --user {user}:PASSWORD"
                );
            connection = connection.Over(new() { Password = password });
        }

        await using CommandClient etcd = CommandLineOptions.Connect(
            connection,
            session.Context,
            session.Client.Timeout,
            isEtcd: true,
            session.CancellationToken
        );
        ImportCalls client = new(etcd, session);
        EtcdFence fence = new(client, (await target.StatusAsync()).ClusterId, target.Run);
        EtcdSource source = new(client, session);
        LiveImport import = new(source, fence, target, session);
        ImportOutput done;
        try
        {
            done = await (switches ? import.SwitchAsync() : import.FollowAsync());
        }
        catch (CommandException exception)
            when (!target.HasBegun
                && exception.Code is null
                && exception.Message.Contains("etcdserver: user name is empty", StringComparison.Ordinal)
            )
        {
            throw CommandException.Failure(
                $"etcd at {connection.Endpoints} asks for a user, and --user is for Loom. Nothing was changed",
                $"run: loom context add old --endpoints {connection.Endpoints} --user root; then write --from old"
            );
        }

        Write(session, done);
        if (waits)
        {
            await session.Context.Output.FlushAsync(CancellationToken.None);
            await new FenceWatch(source, fence, session).RunAsync(import.EtcdCluster, done.Revision);
        }

        return ExitCode.Ok;
    }

    private static void Write(CommandSession session, ImportOutput done)
    {
        session.Progress.Clear();
        session.Data.Facts(
            done,
            ("revision", $"{done.Revision}, {BackupText.Compaction(done.CompactRevision)}"),
            ("keys", $"{done.Keys}"),
            ("leases", $"{done.Leases}"),
            ("users", $"{done.Users}, with {done.Roles} roles"),
            (
                "proof",
                $"equal to etcd at revision {(done.PauseMilliseconds is null ? done.HashRevision : done.Revision)}"
            ),
            (
                "state",
                done.PauseMilliseconds is { } pause
                    ? $"Loom serves, and writes paused for {pause} ms. Send the clients to Loom, and stop etcd now."
                    : "Loom serves."
            )
        );
    }
}
