using System.CommandLine;
using System.Globalization;
using Google.Protobuf;
using Loom.AspNetCore.Etcd.Protos;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary><c>loom lease</c>. Ids are hexadecimal, as etcdctl and <c>loom put --lease</c> have them.</summary>
internal static class LeaseCommands
{
    private const int CallsAtOnce = 32;

    public static Command Create(CommandLineOptions common) =>
        new("lease", "Grant, renew and show leases; a lease that ends deletes its keys")
        {
            Grant(common),
            WithId(common, new("revoke", "End a lease now, and delete its keys"), RevokeAsync),
            List(common),
            WithId(common, new("show", "Show the time left and the keys") { Aliases = { "timetolive" } }, ShowAsync),
            KeepAlive(common),
        };

    private static Command Grant(CommandLineOptions common)
    {
        Argument<string> time = new("ttl") { Description = "its time to live: a duration such as 60s or 5m" };
        Command command = new("grant", "Grant a lease, and show its id") { time };
        return common.SetAction(command, async (parsed, session) =>
        {
            LeaseGrantRequest request = new()
            {
                TTL = OptionValues.Seconds("the time to live", parsed.GetValue(time)!),
            };
            LeaseGrantResponse lease = await session.Client.WriteAsync(
                (invoker, call) => new Lease.LeaseClient(invoker).LeaseGrantAsync(request, call)
            );
            string id = LeaseKeeper.Text(lease.ID);
            session.Data.LineOrJson(id, new LeaseOutput(id, lease.TTL));
            return ExitCode.Ok;
        });
    }

    private static async Task RevokeAsync(ParseResult parsed, CommandSession session, long id)
    {
        LeaseRevokeResponse response = await session.Client.WriteAsync(
            (invoker, call) => new Lease.LeaseClient(invoker).LeaseRevokeAsync(new() { ID = id }, call)
        );
        long revision = response.Header.Revision;
        session.Data.LineOrJson($"OK\t{revision}", new RevokeOutput(LeaseKeeper.Text(id), revision));
    }

    private static Command List(CommandLineOptions common)
    {
        Option<long?> limit = new("--limit") { Description = "at most this many [1000]" };
        Command command = new("list", "List the leases: id, seconds left, seconds granted") { limit };
        return common.SetAction(command, async (parsed, session) =>
        {
            int most = (int)Math.Min(OptionValues.Positive(parsed, limit) ?? 1000, int.MaxValue);
            LeaseLeasesResponse all = await session.Client.ReadAsync(
                (invoker, call) => new Lease.LeaseClient(invoker).LeaseLeasesAsync(new(), call)
            );
            List<LeaseTimeToLiveResponse> leases = [];
            foreach (long[] ids in all.Leases.Select(lease => lease.ID).Order().Take(most).Chunk(CallsAtOnce))
            {
                leases.AddRange(await Task.WhenAll(ids.Select(id => AskAsync(session, id, false))));
            }

            // Some have ended meanwhile.
            leases.RemoveAll(lease => lease.TTL < 0);
            session.Data.Records(
                leases,
                lease => new LeaseOutput(LeaseKeeper.Text(lease.ID), lease.TTL, lease.GrantedTTL),
                items => new LeaseListOutput(items),
                ["ID", "SECONDS LEFT", "GRANTED"],
                lease => [LeaseKeeper.Text(lease.ID), Number(lease.TTL), Number(lease.GrantedTTL)]
            );
            if (all.Leases.Count > most)
            {
                session.Note($"note: these are {most} of {all.Leases.Count} leases; raise --limit to see more");
            }

            return ExitCode.Ok;
        });
    }

    private static async Task ShowAsync(ParseResult parsed, CommandSession session, long id)
    {
        LeaseTimeToLiveResponse lease = await AskAsync(session, id, keys: true);
        if (lease.TTL < 0)
        {
            throw LeaseKeeper.NotFound(id);
        }

        if (session.Data.IsJson)
        {
            session.Data.Json(
                new LeaseOutput(
                    LeaseKeeper.Text(id),
                    lease.TTL,
                    lease.GrantedTTL,
                    lease.Keys.Select(key => KeyOutput.Of(key))
                )
            );
            return;
        }

        session.Data.Fact("id", LeaseKeeper.Text(id));
        session.Data.Fact("ttl", Number(lease.TTL));
        session.Data.Fact("granted", Number(lease.GrantedTTL));
        foreach (ByteString key in lease.Keys)
        {
            session.Data.Fact("key", DataWriter.Printable(key));
        }
    }

    private static Command KeepAlive(CommandLineOptions common)
    {
        Option<bool> once = new("--once") { Description = "renew it once, and end" };
        Command command = new("keep-alive", "Renew a lease until interrupted; exit code 3 when it has ended") { once };
        return WithId(common, command, async (parsed, session, id) =>
        {
            await using ClusterClient members = new(session.Client);
            LeaseKeeper keeper = new(members, id);
            await keeper.RenewAsync(members.Timeout, session.CancellationToken);
            Renewed();
            if (!parsed.GetValue(once))
            {
                await keeper.KeepAsync(Renewed, session.CancellationToken);
            }

            void Renewed()
            {
                long seconds = (long)keeper.TimeToLive.TotalSeconds;
                session.Data.LineOrJson(
                    $"{LeaseKeeper.Text(id)}\t{seconds}",
                    new LeaseOutput(LeaseKeeper.Text(id), seconds)
                );
                session.Context.Output.Flush();
            }
        });
    }

    private static Command WithId(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, CommandSession, long, Task> action
    )
    {
        Argument<string> id = new("id") { Description = "the lease, in hexadecimal" };
        command.Arguments.Add(id);
        return common.SetAction(command, async (parsed, session) =>
        {
            await action(parsed, session, KvOptions.Put.LeaseOf(parsed.GetValue(id)));
            return ExitCode.Ok;
        });
    }

    private static Task<LeaseTimeToLiveResponse> AskAsync(CommandSession session, long id, bool keys) =>
        session.Client.ReadAsync(
            (invoker, call) => new Lease.LeaseClient(invoker).LeaseTimeToLiveAsync(new() { ID = id, Keys = keys }, call)
        );

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
