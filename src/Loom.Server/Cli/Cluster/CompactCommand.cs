using System.CommandLine;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Errors;
using LoomError = Loom.Store.LoomError;
using LoomErrorCode = Loom.Store.LoomErrorCode;

namespace Loom.Server.Cli.Cluster;

/// <summary><c>loom compact</c>.</summary>
internal static class CompactCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Argument<long?> revision = new("revision")
        {
            Arity = ArgumentArity.ZeroOrOne,
            Description = "the oldest revision that can still be read",
        };
        Option<bool> all = new("--all") { Description = "keep only the current revision" };
        Command command = new("compact", "Drop the history before a revision, for good; current values stay")
        {
            revision,
            all,
        };
        command.Aliases.Add("compaction");
        return common.SetAction(command, async (parsed, session) =>
        {
            long? given = parsed.GetValue(revision);
            if (given is null != parsed.GetValue(all) || given < 1)
            {
                throw CommandException.Usage("compact needs a revision from 1 on, or --all", "write one of the two");
            }

            // That read is linearizable, so --all covers every write that ended before the command.
            CompactionRequest request = new()
            {
                Revision = given ?? (await AlarmCommands.ReadAsync(session)).Header.Revision,
            };
            try
            {
                await session.Client.WriteAsync(
                    (invoker, call) => new KV.KVClient(invoker).CompactAsync(request, call)
                );
            }
            catch (CommandException exception)
                when (given is null && exception.Code == LoomError.NameOf(LoomErrorCode.Compacted))
            {
                session.Note("note: there was no history left to drop");
            }

            session.Data.LineOrJson($"compacted revision {request.Revision}", new CompactOutput(request.Revision));
            return ExitCode.Ok;
        });
    }
}
