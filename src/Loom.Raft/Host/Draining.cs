using Loom.Raft.Diagnostics;
using Loom.Raft.Replica;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// The first part of closing a member, while the loop still runs (rule N5). It stops accepting calls, transfers
/// leadership, and waits briefly for the running calls.
/// </summary>
internal static class Draining
{
    private const long TransferLimit = 1_000_000_000;
    private const long DrainLimit = 500_000_000;

    public static async Task RunAsync(HostContext context, StatusBoard board, WaitingCalls calls)
    {
        context.Inbox.Post(IntakeStopped.Instance);
        if (
            board.Status.Role == ReplicaRole.Leader
            && board.Configuration.Voters.Any(id => id != board.Status.MemberId)
        )
        {
            await TransferLeadershipAsync(context, calls).ConfigureAwait(false);
        }
        long until = context.Now() + DrainLimit;
        while (context.Now() < until && calls.Proposals.Count + calls.Reads.Count > 0)
        {
            await Task.Delay(5).ConfigureAwait(false);
        }
    }

    private static async Task TransferLeadershipAsync(HostContext context, WaitingCalls calls)
    {
        try
        {
            Call<bool> call = calls.Transfers.Rent();
            TransferRequest request = new(MemberId.None, context.Now() + TransferLimit, call);
            context.Inbox.Post(new TransferRequested(request));
            // The loop responds by the request's deadline. This longer timeout matters only if the loop itself hangs.
            _ = await call
                .Task.AsTask()
                .WaitAsync(TimeSpan.FromTicks((TransferLimit + TransferLimit / 10) / 100))
                .ConfigureAwait(false);
        }
        catch (Exception e) when (e is RaftException or TimeoutException)
        {
            context.Log.LogInformation(
                RaftEvents.HandOverFailed,
                "Leadership was not handed over: {Reason}",
                e.Message
            );
        }
    }
}
