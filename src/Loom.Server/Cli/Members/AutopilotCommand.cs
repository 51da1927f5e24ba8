using System.CommandLine;
using Loom.AspNetCore.Admin.Protos;
using Loom.Server.Cli.Health;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Members;

/// <summary><c>loom autopilot</c>: the line of <c>loom status</c> about votes, which older scripts ask for.</summary>
internal static class AutopilotCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new(
            "autopilot",
            "Say what the cluster does by itself about lost voters, and why; exit code 5 without a leader"
        );
        return common.SetAction(command, async (_, session) =>
        {
            ClusterStatusResponse first = await StatusCommand.FirstAsync(session);
            ClusterStatusResponse? leader = first.Members.FirstOrDefault(m => m.Id == first.LeaderId) is { } member
                ? await StatusCommand.OwnAsync(member, first, session)
                : null;
            if (leader is not { Autopilot.Length: > 0 })
            {
                throw new CommandException(
                    ExitCode.NoQuorum,
                    "no leader responds, and only the leader changes votes",
                    "loom status shows which members are missing"
                );
            }

            if (session.Data.IsJson)
            {
                session.Data.Json(new AutopilotOutput(leader.Name, leader.Autopilot));
            }
            else
            {
                session.Data.Line(leader.Autopilot);
            }

            return ExitCode.Ok;
        });
    }
}
