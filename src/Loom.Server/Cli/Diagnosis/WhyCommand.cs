using System.CommandLine;
using Loom.AspNetCore.Admin;
using Loom.Client.Protos.Admin;
using Loom.Server.Errors;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Diagnosis;

/// <summary>
/// Defines <c>loom why</c>, which shows the slowest writes of all members, each with its stages and its cause.
/// </summary>
internal static class WhyCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new("why", "Explain the slowest writes of the last hour, and say what to do");
        Option<int> limit = command.Option<int>(
            "--limit",
            $"how many writes to explain, at most {SlowWrites.MaxCount}",
            usual: 3
        );
        Option<string> since = command.Option<string>(
            "--since",
            SinceOption.Help + "; at most 1h ago",
            helpName: "time",
            usual: "1h"
        );
        return common.SetAction(command, async (parsed, session) =>
        {
            string period = parsed.GetValue(since)!;
            SlowestWritesRequest request = Request(parsed.GetValue(limit), period);
            SlowestWritesResponse response = await session.Client.ReadAsync(
                (invoker, options) => new Writes.WritesClient(invoker).SlowestAsync(request, options)
            );
            SlowWrites slow = ReportJson.Read(response.Report.Span, WritesJson.Default.SlowWrites)
                ?? throw CommandException.Failure(
                    "this version of loom cannot read the response",
                    "use the version of loom that the node has"
                );
            if (session.Data.IsJson)
            {
                session.Data.Json(
                    new WhyOutput(slow.Writes.Select(write => new SlowWriteOutput(write)), slow.Problems)
                );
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
