using System.CommandLine;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Data;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Cluster;

/// <summary>Defines <c>loom resume</c>, which ends the pause that follows each restore and recovery.</summary>
internal static class ResumeCommand
{
    public static Command Create(CommandLineOptions common) =>
        common.SetAction(
            new("resume", "Resume the queues, schedules and subscriptions that a restore has paused"),
            async (_, session) =>
            {
                ResumeResponse response = await session.Client.WriteAsync(
                    (invoker, call) => new Examination.ExaminationClient(invoker).ResumeAsync(new(), call)
                );
                session.Data.LineOrJson("OK", new JobChangeOutput(response.Changed));
                if (!response.Changed)
                {
                    session.Note("note: nothing was paused by a restore. For one queue, use: loom jobs resume QUEUE");
                }

                return ExitCode.Ok;
            }
        );
}
