using Loom.Raft;
using Loom.Store.Apply;
using Loom.Store.Commands;
using Loom.Store.Diagnostics;
using Loom.Store.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Store.Maintenance;

/// <summary>
/// Keeps the table of tokens: forgets those whose time is over, and names those that are in use here in the log, so
/// that they live on every member. Otherwise a client whose member fails would find its token ended on the next one. A
/// token in use costs its place in one small entry per third of its time to live, whichever members it is used on.
/// While nothing is written, the end of a token costs one small entry, too: without it the log would not say that its
/// time is over, and a restart would bring it back.
/// </summary>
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

    /// <summary>Ends with the proposal that is under way.</summary>
    public Task UnderWay { get; private set; } = Task.CompletedTask;

    /// <param name="now">Monotonic, in milliseconds.</param>
    /// <param name="raft">The replica's status.</param>
    /// <param name="stop">The store closes.</param>
    public void Tick(long now, RaftNodeStatus raft, CancellationToken stop)
    {
        // A state that was taken over brings no entries. An observer without a source may still tell the time of a history
        // that it has left.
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
            // This member may be behind the log, which may have ended a token meanwhile. Naming it would bring it back
            // on all members.
            await catchUp(stop).ConfigureAwait(false);
            machine.Tokens.Sweep(now, milliseconds, 0);
            uses = Unnamed(now);
            if (uses.Count > 0 || isEntryDue)
            {
                await propose(new TokenUseCommand(uses), stop).ConfigureAwait(false);
            }

            // More of them than one entry holds: the next look is not put off.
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
