using System.CommandLine;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Cluster;

/// <summary>Defines <c>loom compact</c>, which drops the history before a revision.</summary>
internal static class CompactCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new("compact", "Drop the history before a revision, for good; current values stay");
        Argument<long?> revision = command.Optional<long?>("revision", "the oldest revision that can still be read");
        Option<bool> all = command.Flag("--all", "keep only the current revision");
        command.Aliases.Add("compaction");
        return common.SetAction(command, async (parsed, session) =>
        {
            long? given = parsed.GetValue(revision);
            if (given is null != parsed.GetValue(all) || given < 1)
            {
                throw CommandException.Usage("compact needs a revision from 1 on, or --all", "write one of the two");
            }

            // The read barrier is linearizable, so --all covers every write that ended before the command.
            Revision oldest = given is { } number ? new(number) : await session.Client.ReadBarrierAsync();
            try
            {
                await session.Client.WriteAsync(store => store.CompactAsync(oldest, false, session.CancellationToken));
            }
            catch (CommandException exception)
                when (given is null && exception.Code == LoomError.NameOf(LoomErrorCode.Compacted))
            {
                session.Note("note: there was no history left to drop");
            }

            session.Data.LineOrJson($"compacted revision {oldest.Number}", new CompactOutput(oldest.Number));
            return ExitCode.Ok;
        });
    }
}
