using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Gathers the entries of a damaged log at the start (L11). It needs no leader and no quorum, so all members may do it at
/// once. Meanwhile the member gives its own intact entries to the others, and takes no part in consensus.
/// </summary>
/// <param name="context">What the member's threads share.</param>
/// <param name="peers">Show the directory under its own id.</param>
/// <param name="damaged">The log.</param>
/// <param name="damage">What the open has met first.</param>
internal sealed class LogRepair(HostContext context, MemberPeers peers, DamagedLog damaged, CorruptionException damage)
{
    private const long RoundInterval = 250_000_000;

    /// <summary>Null: the log can be written anew. Otherwise why the directory must give way to an empty one (E1).</summary>
    /// <param name="wait">Waits a moment. It throws if the member stops.</param>
    /// <param name="cancellationToken">Ends a call.</param>
    /// <exception cref="CorruptionException">A member that may have a copy does not respond, or there is no other member.</exception>
    public CorruptionException? Gather(Action wait, CancellationToken cancellationToken)
    {
        context.Log.LogWarning(
            RaftEvents.LogDamaged,
            "The log is damaged in {File} at offset {Offset}. The member repairs it",
            damage.File,
            damage.Offset
        );
        (long began, long election) = (context.Now(), context.Options.ElectionTimeout.Ticks * 100);
        while (true)
        {
            long waited = context.Now() - began;
            string[] silent = AskAll(cancellationToken);

            // A copy is better than a higher base, which the checkpoint before the newest may not reach.
            bool hasHeardAll = silent.Length == 0 || waited > 5 * election;
            if (damaged.IsRepairable && hasHeardAll)
            {
                return null;
            }

            bool isLate = waited > context.Settings.SeekLimit.Ticks * 100;
            bool canRejoin = peers.Formation.HeardOfLeader && hasHeardAll;
            if (canRejoin || isLate || peers.IsAlone || peers.Formation.Accusation is not null)
            {
                return peers.IsAlone || (silent.Length > 0 && isLate && !canRejoin)
                    ? throw Lacking(silent)
                    : Lacking(silent);
            }

            for (long next = context.Now() + RoundInterval; context.Now() < next; )
            {
                wait();
            }
        }
    }

    public void Report() =>
        context.Log.LogWarning(
            RaftEvents.LogRepaired,
            "The log is repaired, and nothing is lost. {Copied} entries came from other members, and it begins after entry {Base}. Check that disk",
            damaged.Copied,
            damaged.WholeAfter
        );

    /// <summary>Returns the names of the members that did not respond.</summary>
    private string[] AskAll(CancellationToken cancellationToken) =>
        [
            .. peers
                .Configuration.Members.Where(member => member.Id != damaged.Identity.MemberId)
                .Where(member =>
                    !damaged.Fill(wanted => LogSources.Call(peers.Transport, member.Id, wanted, cancellationToken))
                )
                .Select(member => member.Name),
        ];

    private CorruptionException Lacking(string[] silent)
    {
        string what = damaged.Missing.Any() ? $"entry {damaged.WholeAfter}" : "the list of members";
        return silent.Length == 0
            ? new(damage, $"No member has a copy of {what}.")
            : new(
                damage.File,
                damage.Offset,
                $"{what} has no copy on the members that respond",
                $"Nothing was changed. Start {string.Join(", ", silent)}, and this member again: the members then repair each other. "
                    + "Only if those are lost for good, see what is left with loom recover."
            );
    }
}
