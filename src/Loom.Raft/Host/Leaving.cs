using System.Buffers.Binary;
using System.Text;
using Loom.Raft.Diagnostics;
using Loom.Raft.Options;
using Loom.Raft.Topology;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Gives a member's vote away before it stops, if <see cref="RaftNodeOptions.LeaveOnStop"/> is set (rule E14). The
/// member tells the leader, and keeps serving until its vote has moved to a standby. A standby that stops tells the
/// leader too, so that it is not given a vote at the last moment.
/// </summary>
internal sealed class Leaving(HostContext context, StatusBoard board, MemberRpc rpc)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(50);

    private bool hasVoted;

    /// <summary>
    /// Returns whether this member has had a vote at any time since it began to stop. Until the move is committed, an
    /// election may need that vote.
    /// </summary>
    private bool HasVoted()
    {
        Configuration cluster = board.Configuration;
        return hasVoted |= cluster.Voters.Concat(cluster.OutgoingVoters).Contains(board.Status.MemberId);
    }

    /// <summary>
    /// Asks the leader until it has decided, and logs the outcome. It ends within the request timeout and never throws.
    /// The member may close afterwards, whatever the outcome.
    /// </summary>
    public async Task RunAsync()
    {
        (DepartureState state, string reason) = await AskUntilDecidedAsync().ConfigureAwait(false);
        if (!HasVoted())
        {
            return;
        }

        if (state == DepartureState.HasNoVote)
        {
            context.Log.LogInformation(
                RaftEvents.VoteGiven,
                "This member has given its vote to a standby, and stops as a standby"
            );
        }
        else
        {
            context.Log.LogWarning(
                RaftEvents.VoteKept,
                "This member stops, and could not give its vote away: {Reason}. Start it again, or see loom status before you stop another voter",
                reason.TrimEnd('.')
            );
        }
    }

    private async Task<(DepartureState State, string Reason)> AskUntilDecidedAsync()
    {
        TimeSpan limit = context.Options.RequestTimeout;
        long until = context.Now() + (limit.Ticks * 100);
        string reason = "no leader is known";
        while (TimeSpan.FromTicks((until - context.Now()) / 100) is { Ticks: > 0 } left)
        {
            RaftNodeStatus status = board.Status;

            // Without a quorum only a non-voter gives up. A voter stays, because the others may need it for the next
            // election.
            if ((!HasVoted() && status.NoQuorum) || status.Failure is not null)
            {
                return (DepartureState.KeepsVote, status.Failure ?? "it hears no leader with a quorum");
            }

            if (!status.Leader.IsNone)
            {
                (DepartureState state, reason) = await AskAsync(status, left).ConfigureAwait(false);
                if (state != DepartureState.Waits)
                {
                    return (state, reason);
                }
            }

            await Task.Delay(Pause).ConfigureAwait(false);
        }

        return (DepartureState.Waits, $"after {OptionText.Duration(limit)}, {reason}");
    }

    /// <summary>
    /// Sends one request to the leader. It waits for only one election timeout, because a leader that hangs is replaced
    /// within two.
    /// </summary>
    private async Task<(DepartureState State, string Reason)> AskAsync(RaftNodeStatus status, TimeSpan left)
    {
        byte[] request = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(request, status.MemberId.Value);
        TimeSpan timeout = TimeSpan.FromTicks(Math.Min(left.Ticks, context.Options.ElectionTimeout.Ticks));
        MemberResponse response = await rpc.CallAsync(status.Leader, DepartureTask.Topic, request, timeout)
            .ConfigureAwait(false);
        return response.Bytes.Span is [byte state, .. var reason]
            ? ((DepartureState)state, Encoding.UTF8.GetString(reason))
            : (DepartureState.Waits, $"the leader {response.Problem}");
    }
}
