using Loom.Core.Diagnostics;
using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Maintains the table of authentication tokens. It forgets expired tokens, and records in the log which tokens are in
/// use on this member, so that they stay valid on every member. Otherwise a client whose member fails would find its
/// token expired on the next member.
/// </summary>
/// <remarks>
/// A token in use is listed in one small entry for each third of its TTL, on however many members it is used. While
/// nothing else is written, the expiry of a token also costs one small entry. Without that entry the log would not show
/// that the token's time is over, and a restart would bring the token back.
/// </remarks>
internal sealed class TokenTask(
    LoomStateMachine machine,
    TimeSpan timeToLive,
    Func<Command, CancellationToken, ValueTask<ProposalResult>> propose,
    Func<CancellationToken, ValueTask> catchUp,
    ILogger log
)
{
    private const long RetryMilliseconds = 1000;
    private const long LongestPause = 5000;

    private readonly long milliseconds = (long)timeToLive.TotalMilliseconds;
    private long tickAt;

    /// <summary>A task that completes when no proposal is under way.</summary>
    public Task UnderWay { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Drops expired login tokens. If it is time, it also proposes a log entry that tells the other members which
    /// tokens are in use here.
    /// </summary>
    /// <param name="now">The monotonic time, in milliseconds.</param>
    /// <param name="raft">The replica's status.</param>
    /// <param name="stop">Is cancelled when the store closes.</param>
    public void Tick(long now, RaftNodeStatus raft, CancellationToken stop)
    {
        // Advance the time here too, because an installed snapshot brings no entries that would. An observer without a
        // source may still report the time of a history that it has left, so its time does not count.
        machine.Tokens.Advance(raft is { IsObserver: true, NoQuorum: true } ? 0 : raft.ClusterTime);
        if (now < tickAt || !UnderWay.IsCompleted)
        {
            return;
        }

        tickAt = now + Math.Min(LongestPause, milliseconds / 6);
        bool isEntryDue = machine.Tokens.Sweep(now, milliseconds, raft.Leader == raft.MemberId ? raft.LogTime : 0);
        if (raft.Failure is not null || raft.ClusterId == 0 || raft.NoQuorum || !machine.Current.Auth.State.IsEnabled)
        {
            return;
        }

        if (isEntryDue || Unnamed(now).Count > 0)
        {
            UnderWay = NameAsync(now, isEntryDue, stop);
        }
    }

    private List<TokenUse> Unnamed(long now) =>
        machine.Tokens.Unnamed(machine.Current.Auth.State, now, milliseconds / 3, CommandLimits.MaxTokenUses);

    private async Task NameAsync(long now, bool isEntryDue, CancellationToken stop)
    {
        List<TokenUse> uses = [];
        try
        {
            // Catch up first. The log may have ended a token that this member still knows, and listing that token would
            // bring it back on all members.
            await catchUp(stop).ConfigureAwait(false);
            machine.Tokens.Sweep(now, milliseconds, 0);
            uses = Unnamed(now);
            if (uses.Count > 0 || isEntryDue)
            {
                await propose(new TokenUseCommand(uses), stop).ConfigureAwait(false);
            }

            // If the entry was full, more tokens may be waiting, so run again at the next tick.
            tickAt = uses.Count == CommandLimits.MaxTokenUses ? now : tickAt;
        }
        catch (Exception exception) when (exception is LoomException or RaftException or OperationCanceledException)
        {
            tickAt = now + RetryMilliseconds;
            log.LogDebug(
                StoreEvents.TokenUseRetried,
                exception,
                "{Count} tokens in use could not be named in the log, and it will be tried again",
                uses.Count
            );
        }
    }
}
