using System.CommandLine;
using Loom.Server.Cli.Backups;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Import;

/// <summary><c>loom import</c>: the state of etcd into a new cluster, with its revisions (decision 0071).</summary>
internal static class ImportCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Argument<string?> file = new("file")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "a file of etcdctl snapshot save",
        };
        Option<string?> from = new("--from")
        {
            HelpName = "host:port,...|context",
            Description = "a running etcd, which is followed; for TLS or a user, name a context",
        };
        Option<bool> switches = new("--switch")
        {
            Description = "with --from: stop etcd's writes, copy the rest, and open Loom for clients",
        };
        Option<bool> skipHash = new("--skip-hash-check") { Description = "take a file without a hash: member/snap/db" };
        Command command = new("import", "Copy etcd into a new cluster, with revisions, history, leases and users")
        {
            file,
            from,
            switches,
            skipHash,
        };
        return common.SetAction(command, async (parsed, session) =>
        {
            ImportCalls client = new(session.Client, session);
            ImportTarget target = new(client);
            (string? path, string? etcd) = (parsed.GetValue(file), parsed.GetValue(from));
            (bool isSwitch, bool skips) = (parsed.GetValue(switches), parsed.GetValue(skipHash));
            try
            {
                ImportOutput done = await LocalFiles.RunAsync(() =>
                    (path, etcd) switch
                    {
                        (not null, null) when !isSwitch => FromFileAsync(path, !skips, target, session),
                        (null, not null) when !skips => FromEtcdAsync(etcd, isSwitch, target, session),
                        _ => throw CommandException.Usage(
                            "loom import needs one source, and only the options of that source",
                            "write loom import FILE [--skip-hash-check], or loom import --from ETCD [--switch]"
                        ),
                    }
                );
                session.Progress.Clear();
                Write(session.Data, done);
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

    private static async Task<ImportOutput> FromFileAsync(
        string path,
        bool needsHash,
        ImportTarget target,
        CommandSession session
    )
    {
        using SnapshotFile file = SnapshotFile.Open(path);
        EtcdSnapshot snapshot = file.Read(needsHash, session);
        SnapshotCopy copy = new(snapshot, target, session);
        await copy.RunAsync(file.Id, static () => Task.CompletedTask);
        await target.GrantAsync(snapshot.Leases);
        long keys = (await target.StatusAsync()).Keys;
        ImportProof.Require("number of keys", snapshot.Revision, snapshot.LiveKeys, keys);
        await target.FinishAsync(snapshot.Revision, copy.EncodedUsers);
        return ImportOutput.Of(snapshot, copy.Users, snapshot.Revision, keys, snapshot.Leases.Count);
    }

    private static async Task<ImportOutput> FromEtcdAsync(
        string from,
        bool switches,
        ImportTarget target,
        CommandSession session
    )
    {
        // Neither flags nor variables count: they are for Loom, and its password must not go to etcd.
        Connection connection = from.Contains(':', StringComparison.Ordinal)
            ? new() { Endpoints = from }
            : new ContextFile(session.Context.Environment).Read().Find(from);
        await using CommandClient etcd = CommandLineOptions.Connect(
            connection,
            session.Context,
            session.Client.Timeout,
            session.CancellationToken
        );
        ImportCalls client = new(etcd, session);
        EtcdFence fence = new(client, (await target.StatusAsync()).ClusterId, target.Run);
        LiveImport import = new(new EtcdSource(client, session), fence, target, session);
        try
        {
            return await (switches ? import.SwitchAsync() : import.FollowAsync());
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
    }

    private static void Write(DataWriter data, ImportOutput done)
    {
        if (data.IsJson)
        {
            data.Json(done);
            return;
        }

        data.Fact("revision", $"{done.Revision}, {BackupText.Compaction(done.CompactRevision)}");
        data.Fact("keys", $"{done.Keys}");
        data.Fact("leases", $"{done.Leases}");
        data.Fact("users", $"{done.Users}, with {done.Roles} roles");
        data.Fact("proof", $"equal to etcd at revision {done.Revision}");
        data.Fact(
            "state",
            done.PauseMilliseconds is { } pause
                ? $"Loom serves, and writes paused for {pause} ms. Send the clients to Loom, and stop etcd now."
                : "Loom serves."
        );
    }
}
