using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>Tells the log, the callers and the other members that this one has failed.</summary>
internal static class MemberFailure
{
    public static void Tell(Exception failure, StatusBoard board, MemberPeers peers, ILogger log)
    {
        if (peers.Formation.IsRemoved)
        {
            log.LogWarning(RaftEvents.MemberLeaves, "This member leaves its cluster: {Reason}", failure.Message);
        }
        else if (failure is RaftException { Code: RaftErrorCode.Stopped })
        {
            // The member has decided to end, and the text says why. A stack trace would look like a fault of Loom.
            log.LogCritical(
                RaftEvents.MemberFailed,
                "This member acknowledges nothing more: {Reason}",
                failure.Message
            );
        }
        else if (failure.GetBaseException() is OutOfMemoryException)
        {
            failure = new RaftException(RaftErrorCode.Failed, OutOfMemory.Advice, inner: failure);
            log.LogCritical(RaftEvents.MemberFailed, "This member has failed: {Reason}", failure.Message);
        }
        else
        {
            log.LogCritical(RaftEvents.MemberFailed, failure, "This member has failed and acknowledges nothing more");
        }
        board.Fail(failure);
        // The others shall not wait for a silent leader: broken connections and a closed port tell them at once (E2).
        // Dispose waits for these threads. The loop does not.
        peers.Transport.Close();
    }
}
