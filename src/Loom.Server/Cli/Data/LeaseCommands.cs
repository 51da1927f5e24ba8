using System.CommandLine;
using System.Globalization;
using Loom.Core.Runtime;
using Loom.Platform;
using Loom.Server.Cli.Client;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Defines <c>loom lease</c> and its subcommands. Lease ids are hexadecimal, as in etcdctl and <c>loom put --lease</c>.
/// </summary>
internal static class LeaseCommands
{
    /// <summary>
    /// How often a lease is renewed within its TTL. It is this often so that, if a member hangs, there is still time to
    /// ask the others.
    /// </summary>
    public const int RenewalsPerLife = 5;

    private const int CallsAtOnce = 32;

    // The pause between renewals needs a cap, because a timer accepts at most 24 days.
    private static readonly TimeSpan LongestPause = TimeSpan.FromHours(1);
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(200);

    public static Command Create(CommandLineOptions common) =>
        new("lease", "Grant, renew and show leases; a lease that ends deletes its keys")
        {
            Grant(common),
            Revoke(common),
            List(common),
            WithId(common, new("show", "Show the time left and the keys") { Aliases = { "timetolive" } }, ShowAsync),
            KeepAlive(common),
        };

    private static Command Grant(CommandLineOptions common)
    {
        Command command = new("grant", "Grant a lease, and show its id");
        Argument<string> time = command.Argument<string>("ttl", "its time to live: a duration such as 60s or 5m");
        return common.SetAction(command, async (parsed, session) =>
        {
            TimeSpan asked = TimeSpan.FromSeconds(OptionValues.Seconds("the time to live", parsed.GetValue(time)!));
            LeaseGrant lease = await session.Client.WriteAsync(store =>
                store.Leases.GrantAsync(asked, LeaseId.None, session.CancellationToken)
            );
            string id = lease.Id.ToString();
            session.Data.LineOrJson(id, new LeaseOutput(id, Seconds(lease.TimeToLive)));
            return ExitCode.Ok;
        });
    }

    private static Command Revoke(CommandLineOptions common)
    {
        Command command = new("revoke", "End a lease now, and delete its keys for good");
        Option<bool> yes = command.Flag("--yes", "on a terminal, do not ask");
        return WithId(common, command, async (parsed, session, id) =>
        {
            const string Question = "loom revert cannot bring back the keys of this lease. Revoke it?";
            if (
                !parsed.GetValue(yes)
                && LeaseIds.ExpiryOf(id) is null
                && session.Context.Ask?.Invoke(Question) == false
            )
            {
                throw CommandException.Failure("nothing was revoked", "answer y, or add --yes");
            }

            Revision revision = await session.Client.WriteAsync(store =>
                store.Leases.RevokeAsync(id, session.CancellationToken)
            );
            session.Data.LineOrJson($"OK\t{revision.Number}", new RevokeOutput(id.ToString(), revision.Number));
        });
    }

    private static Command List(CommandLineOptions common)
    {
        Command command = new("list", "List the leases: id, seconds left, seconds granted");
        Option<long?> limit = command.Option<long?>("--limit", "at most this many [1000]");
        return common.SetAction(command, async (parsed, session) =>
        {
            int most = (int)Math.Min(OptionValues.Positive(parsed, limit) ?? 1000, int.MaxValue);
            LeaseList all = await session.Client.ReadAsync(store => store.Leases.ListAsync(session.CancellationToken));
            List<LeaseState> leases = await AskAllAsync(all.Ids.OrderBy(id => id.Number).Take(most), id =>
                    AskAsync(session, id, keys: false)
                )
                .ToListAsync();
            session.Data.Records(
                leases,
                lease => new LeaseOutput(lease.Id.ToString(), Seconds(lease.Remaining), Seconds(lease.TimeToLive)),
                "leases",
                ["ID", "SECONDS LEFT", "GRANTED"],
                lease => [lease.Id.ToString(), Number(Seconds(lease.Remaining)), Number(Seconds(lease.TimeToLive))]
            );
            if (all.Ids.Count > most)
            {
                session.Note($"note: these are {most} of {all.Ids.Count} leases; raise --limit to see more");
            }

            return ExitCode.Ok;
        });
    }

    private static async Task ShowAsync(ParseResult parsed, CommandSession session, LeaseId id)
    {
        LeaseState lease = await AskAsync(session, id, keys: true);
        if (!lease.Exists)
        {
            throw NotFound(id);
        }

        long left = Seconds(lease.Remaining);
        long granted = Seconds(lease.TimeToLive);
        session.Data.Facts(
            new LeaseOutput(id.ToString(), left, granted, lease.Keys.Select(key => KeyOutput.Of(key))),
            [
                ("id", id.ToString()),
                ("ttl", Number(left)),
                ("granted", Number(granted)),
                .. lease.Keys.Select(key => ("key", DataWriter.Printable(key))),
            ]
        );
    }

    private static Command KeepAlive(CommandLineOptions common)
    {
        Command command = new("keep-alive", "Renew a lease until interrupted; exit code 3 when it has ended");
        Option<bool> once = command.Flag("--once", "renew it once, and end");
        return WithId(common, command, async (parsed, session, id) =>
        {
            LeaseRenewal lease = await session.Client.ReadAsync(store =>
                store.Leases.KeepAliveAsync(id, session.CancellationToken)
            );
            await session.Client.KeepTryingAsync(session.CancellationToken);
            while (true)
            {
                long seconds = lease.Exists ? Seconds(lease.TimeToLive) : throw NotFound(id);
                session.Data.LineOrJson($"{id.ToString()}\t{seconds}", new LeaseOutput(id.ToString(), seconds));
                await session.Context.Output.FlushAsync(CancellationToken.None);
                if (parsed.GetValue(once))
                {
                    return;
                }

                TimeSpan pause = lease.TimeToLive / RenewalsPerLife;
                await Task.Delay(pause < LongestPause ? pause : LongestPause, session.CancellationToken);
                lease = await RenewAsync(session, lease);
            }
        });
    }

    /// <summary>
    /// Renews the lease, and retries after transient failures. It retries for longer than the TTL, because no lease
    /// expires while the cluster has no leader.
    /// </summary>
    private static async Task<LeaseRenewal> RenewAsync(CommandSession session, LeaseRenewal last)
    {
        for (long began = MonotonicClock.Nanoseconds; ; await Task.Delay(RetryPause, session.CancellationToken))
        {
            try
            {
                return await session.Client.ReadAsync(store =>
                    store.Leases.KeepAliveAsync(last.Id, session.CancellationToken)
                );
            }
            catch (CommandException failure)
                when (failure.MayPass && MonotonicClock.Since(began) < last.TimeToLive + CommandClient.DefaultRetryFor)
            { }
        }
    }

    private static Command WithId(
        CommandLineOptions common,
        Command command,
        Func<ParseResult, CommandSession, LeaseId, Task> action
    )
    {
        Argument<string> id = new("id") { Description = "the lease, in hexadecimal" };
        command.Arguments.Add(id);
        return common.SetAction(command, async (parsed, session) =>
        {
            await action(parsed, session, new LeaseId(LeaseText.Parse(parsed.GetValue(id))));
            return ExitCode.Ok;
        });
    }

    /// <summary>
    /// Reads the state of many leases, some at a time, and leaves out those that have ended meanwhile.
    /// </summary>
    public static async IAsyncEnumerable<LeaseState> AskAllAsync(
        IEnumerable<LeaseId> ids,
        Func<LeaseId, Task<LeaseState>> ask
    )
    {
        foreach (LeaseId[] some in ids.Chunk(CallsAtOnce))
        {
            foreach (LeaseState lease in (await Task.WhenAll(some.Select(ask))).Where(lease => lease.Exists))
            {
                yield return lease;
            }
        }
    }

    public static Task<LeaseState> AskAsync(CommandSession session, LeaseId id, bool keys) =>
        session.Client.ReadAsync(store => store.Leases.GetAsync(id, keys, session.CancellationToken));

    private static CommandException NotFound(LeaseId id) =>
        new(
            ExitCode.NotFound,
            $"the lease {id.ToString()} does not exist: it has ended, or was never granted",
            "grant a new one with: loom lease grant SECONDS",
            "LOOM1014"
        );

    private static long Seconds(TimeSpan time) => (long)time.TotalSeconds;

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);
}
