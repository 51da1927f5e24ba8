using System.CommandLine;
using Loom.Client.Protos.Admin;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Diagnosis;
using Loom.Server.Errors;
using Loom.Store.Inspection;

namespace Loom.Server.Cli.Cluster;

/// <summary>
/// Defines <c>loom member transfer-leadership</c>. Only the leader accepts the call, so the command finds the leader
/// first.
/// </summary>
internal static class LeadershipCommand
{
    public static Command Create(CommandLineOptions common)
    {
        Command command = new("transfer-leadership", "Make another voter the leader");
        Argument<string> named = command.Argument<string>("member", "the voter that shall lead, name or id");
        return common.SetAction(command, async (parsed, session) =>
        {
            MemberReport status = await ReportCalls.FirstAsync(session);
            ClusterMember next = new KnownNames(status.Members).Find(parsed.GetValue(named)!);
            if (next.Id != status.LeaderId)
            {
                await TransferAsync(session, EndpointsOfLeader(session, status), next.Id);
            }

            MemberTable.Write(session.Data, [next]);
            session.Note($"note: {MemberTable.NameOf(next)} is the leader");
            return ExitCode.Ok;
        });
    }

    private static async Task TransferAsync(CommandSession session, string[] endpoints, ulong next)
    {
        await using CommandClient leader = session.Client.At(endpoints);
        await leader.WriteAsync(
            (invoker, call) => new Upkeep.UpkeepClient(invoker).TransferLeadershipAsync(new() { Member = next }, call)
        );
    }

    private static string[] EndpointsOfLeader(CommandSession session, MemberReport status) =>
        status.LeaderId == status.MemberId
            ? [session.Client.LastEndpoint!]
            : status.Members.FirstOrDefault(m => m.Id == status.LeaderId) switch
            {
                null => throw new CommandException(
                    ExitCode.NoQuorum,
                    "the cluster has no leader, so nothing was changed",
                    "loom status shows which members are missing"
                ),
                { ClientUrls.Count: 0 } embedded => throw CommandException.Failure(
                    $"the leader {embedded.Name} has no client port, so nothing was changed",
                    "call Cluster.TransferLeadershipAsync in its application"
                ),
                { } leader when !leader.ClientUrls.Any(session.Client.MayFollow) => throw CommandException.Failure(
                    $"the leader {leader.Name} has a client URL without TLS, so nothing was changed",
                    "name the leader with --endpoints"
                ),
                { } leader => [.. leader.ClientUrls.Where(session.Client.MayFollow)],
            };
}
