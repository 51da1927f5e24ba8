using Loom.Raft;

namespace Loom.Store.Snapshots;

/// <summary>
/// Converts the store's exceptions into the <see cref="RaftException"/> that the Raft engine expects from a snapshot.
/// </summary>
internal static class SnapshotErrors
{
    public static RaftException Translate(LoomException exception) =>
        new(
            exception.Code switch
            {
                LoomErrorCode.Corruption => RaftErrorCode.Corruption,
                LoomErrorCode.Stopped => RaftErrorCode.Stopped,
                _ => RaftErrorCode.Failed,
            },
            exception.Text,
            inner: exception
        );
}
