using System.CommandLine;
using Loom.Client.Protos.Admin;
using Loom.Server.Errors;
using Loom.Store;

namespace Loom.Server.Cli.Diagnosis;

/// <summary><c>loom why</c>: the slowest writes of all members, each with its stages and its cause.</summary>
internal static class WhyCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Option<int> limit = new("--limit")
        {
            Description = $"how many writes to explain, at most {SlowWrites.MaxCount}",
            DefaultValueFactory = _ => 3,
        };
        Option<string> since = new("--since")
        {
            HelpName = "time",
            Description = SinceOption.Help + "; at most 1h ago",
            DefaultValueFactory = _ => "1h",
        };
        Command command = new("why", "Explain the slowest writes of the last hour, and say what to do")
        {
            limit,
            since,
        };
        return common.SetAction(command, async (parsed, session) =>
        {
            string period = parsed.GetValue(since)!;
            SlowestWritesRequest request = Request(parsed.GetValue(limit), period);
            SlowestWritesResponse slow = await session.Client.ReadAsync(
                (invoker, options) => new Writes.WritesClient(invoker).SlowestAsync(request, options)
            );
            if (session.Data.IsJson)
            {
                session.Data.Json(new WhyOutput(slow.Writes.Select(SlowWriteOutput.Of), slow.Problems));
                return ExitCode.Ok;
            }

            WhyText.Write(session.Data, slow.Writes);
            if (slow.Writes.Count == 0)
            {
                session.Note("No write of that time is known. A member forgets its writes when it restarts.");
            }

            foreach (string problem in slow.Problems)
            {
                session.Note($"The writes of one member are missing: {problem}");
            }

            return ExitCode.Ok;
        });
    }

    private static SlowestWritesRequest Request(int limit, string since)
    {
        if (limit is < 1 or > SlowWrites.MaxCount)
        {
            throw CommandException.Usage($"--limit is {limit}", $"write a number from 1 to {SlowWrites.MaxCount}");
        }

        TimeSpan within = SinceOption.Age(since, TimeProvider.System.GetUtcNow());
        return within > TimeSpan.Zero && within <= SlowWrites.MaxAge
            ? new SlowestWritesRequest { Limit = limit, WithinSeconds = (int)Math.Ceiling(within.TotalSeconds) }
            : throw CommandException.Usage(
                $"--since is '{since}'",
                "write a duration such as 10m; members keep their slow writes for 1h"
            );
    }
}
