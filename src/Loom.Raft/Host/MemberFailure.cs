using Loom.Raft.Diagnostics;
using Loom.Raft.Model;
using Microsoft.Extensions.Logging;

namespace Loom.Raft.Host;

/// <summary>
/// Reports that this member has failed: to the logger, to callers through the status, and to the other members by
/// closing the connections.
/// </summary>
internal static class MemberFailure
{
    public static void Tell(Exception failure, StatusBoard board, MemberPeers peers, ILogger log)
    {
        if (peers.Formation.IsRemoved)
        {
            log.LogWarning(RaftEvents.MemberLeaves, "This member leaves its cluster: {Reason}", failure.Message);
        }
        else if (failure is RaftException { Code: RaftErrorCode.Stopped or RaftErrorCode.CannotOpen })
        {
            // The member has decided to stop, and the message says why. A stack trace would look like a bug in Loom.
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
        // The others should not have to wait for a silent leader. Broken connections and a closed port tell them at
        // once (rule E2). Close does not wait for the transport's threads, because the loop must not. Dispose does that
        // later.
        peers.Transport.Close();
    }
}
