using Loom.Raft.Diagnostics;
using Loom.Raft.Log;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Collects copies of the lost entries of a damaged log while the member starts (rule L11). It needs no leader and no
/// quorum, so all members can repair their logs at the same time. Meanwhile the member gives its own intact entries to
/// the others, and takes no part in consensus.
/// </summary>
/// <param name="context">What the member's threads share.</param>
/// <param name="peers">The connections, on which the member uses its directory's own id.</param>
/// <param name="damaged">The damaged log.</param>
/// <param name="damage">The first damage that opening the log has found.</param>
internal sealed class LogRepair(HostContext context, MemberPeers peers, DamagedLog damaged, CorruptionException damage)
{
    private const long RoundInterval = 250_000_000;

    /// <summary>Asks the other members until the log can be repaired, or until there is no point in waiting.</summary>
    /// <param name="wait">Waits for a moment, and throws if the member stops.</param>
    /// <param name="cancellationToken">Cancels a call to another member.</param>
    /// <returns>
    /// Null if the log can be rewritten. Otherwise, the reason why the directory must be replaced by an empty one
    /// (rule E1).
    /// </returns>
    /// <exception cref="CorruptionException">A member that may have a copy does not respond, or there is no other
    /// member.</exception>
    public CorruptionException? Gather(Action wait, CancellationToken cancellationToken)
    {
        context.Log.LogWarning(
            RaftEvents.LogDamaged,
            "The log is damaged in {File} at offset {Offset}. The member repairs it",
            damage.File,
            damage.Offset
        );
        long began = context.Now();
        long electionTimeout = context.Options.ElectionTimeout.Ticks * 100;
        while (true)
        {
            long waited = context.Now() - began;
            string[] silent = AskAll(cancellationToken);

            // Wait for all members even if the log is already repairable. A copy is better than a higher base, which
            // the checkpoint before the newest may not reach.
            bool hasHeardAll = silent.Length == 0 || waited > 5 * electionTimeout;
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

    /// <summary>
    /// Asks each other member for the missing entries. Returns the names of those that did not respond.
    /// </summary>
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
