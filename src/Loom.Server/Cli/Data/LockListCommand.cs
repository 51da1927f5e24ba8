using System.CommandLine;
using System.Globalization;
using Loom.Server.Cli.Shell;
using Loom.Server.Errors;

namespace Loom.Server.Cli.Data;

/// <summary>
/// Defines <c>loom lock list</c>. The store has no table of locks: each holder or waiter has a key NAME/hex(lease) that
/// is attached to that lease. So the command looks at the keys of all leases.
/// </summary>
internal static class LockListCommand
{
    public static Command Create(CommandLineOptions common) =>
        common.SetAction(new("list", "List the locks and elections that have a holder"), async (_, session) =>
        {
            List<HeldLockOutput> locks = [];
            foreach (
                IGrouping<string, Claim> queue in (await ClaimsAsync(session))
                    .GroupBy(claim => claim.Name)
                    .OrderBy(queue => queue.Key, StringComparer.Ordinal)
            )
            {
                Claim holder = queue.MinBy(claim => claim.Revision)!;
                long seconds = (long)holder.Lease.Remaining.TotalSeconds;
                locks.Add(
                    new(queue.Key, LeaseText.Of(holder.Lease.Id.Number), holder.Revision, seconds, queue.Count() - 1)
                );
            }

            session.Data.Records(
                locks,
                held => held,
                "locks",
                ["NAME", "LEASE", "REVISION", "SECONDS LEFT", "WAITERS"],
                held => [held.Name, held.Lease, Number(held.Revision), Number(held.Ttl), Number(held.Waiters)]
            );
            if (locks.Count == 0)
            {
                session.Note("No lock is held.");
            }

            return ExitCode.Ok;
        });

    private static async Task<List<Claim>> ClaimsAsync(CommandSession session)
    {
        List<Claim> claims = [];
        LeaseList all = await session.Client.ReadAsync(store => store.Leases.ListAsync(session.CancellationToken));
        await foreach (
            LeaseState lease in LeaseCommands.AskAllAsync(all.Ids, id =>
                LeaseCommands.AskAsync(session, id, keys: true)
            )
        )
        {
            ReadOnlyMemory<byte> suffix = LockQueue.SuffixOf(lease.Id.Number);
            foreach (ReadOnlyMemory<byte> key in lease.Keys.Where(key => key.Span.EndsWith(suffix.Span)))
            {
                // The key may have been deleted meanwhile, and then this read finds nothing.
                RangeResult read = await session.Client.RangeAsync(new(KeyRange.Single(key)) { KeysOnly = true });
                string name = DataWriter.Printable(key[..^suffix.Length]);
                claims.AddRange(
                    read.KeyValues.Select(pair => new Claim(name, pair.CreateRevision.Number, lease with { Keys = [] }))
                );
            }
        }

        return claims;
    }

    private static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    private sealed record Claim(string Name, long Revision, LeaseState Lease);
}
