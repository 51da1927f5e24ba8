using System.Text;

namespace Loom.Core.Locks;

/// <summary>
/// Creates the errors about locks and fenced writes. Each message gives the code, the cause, the outcome and the fix,
/// in that order.
/// </summary>
internal static class FenceErrors
{
    public static FenceLostException FenceLost(FencingToken token) =>
        new(
            $"The lock or election was lost: the lease of {token} ended, or its key was deleted. Another client may hold it now. Outcome of this write: not applied. Stop this work and acquire again.",
            token
        );

    public static FenceLostException OtherEpoch(FencingToken token, long epoch) =>
        new(
            $"the claim {token} is of epoch {token.Epoch}, and the state was taken up again from a backup since (epoch {epoch}). Outcome of this write: not applied. Stop this work; acquire again.",
            token
        );

    public static OutcomeUnknownException BranchUnknown(FencingToken token) =>
        new(
            LoomErrorCode.DeadlineExceeded,
            $"a retry met its first application, whose result is gone, and the claim {token} has ended since: whether its failure branch ran is not known. Outcome of this write: unknown. Read the keys to learn what happened; acquire again."
        );

    public static OutcomeUnknownException BranchUnread(FencingToken token, Exception cause) =>
        new(
            LoomErrorCode.DeadlineExceeded,
            $"The result of this transaction was lost, and the claim {token} could not be read. Its failure branch may have run. Outcome of this write: unknown. Read the keys to learn what happened.",
            cause
        );

    public static string InQueue(ReadOnlyMemory<byte> key) =>
        $"The key {Encoding.UTF8.GetString(key.Span)} is no claim, but begins with the name of the lock and a '/'. Such a key blocks the lock for as long as it exists.";

    public static LoomException LockWaitAborted(ReadOnlyMemory<byte> key) =>
        new(
            LoomErrorCode.LockWaitAborted,
            $"the claim {Encoding.UTF8.GetString(key.Span)} has gone before its turn came: its lease ended, or its key was deleted. Nothing is held. Enter again, with a lease that is renewed in time."
        );
}
