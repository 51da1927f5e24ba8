using Loom.Raft.Platform;

namespace Loom.Raft.Log;

/// <summary>
/// Builds the errors for a log that is damaged or belongs to another member, with advice for the operator.
/// </summary>
internal static class LogDamage
{
    /// <summary>The advice for an operator whose log cannot be repaired.</summary>
    public const string StartOver =
        "Keep the data directory: it may hold the last copy of the data. A member that hears a quorum of others is filled from them by itself. Otherwise see what is left with loom recover, or restore a backup (docs/operate/restore.md).";

    private const string Remedy =
        "Do not cut or delete the file: this member has acknowledged what it held. " + StartOver;

    public static CorruptionException At(string directory, long sequence, long offset, string what) =>
        new(SegmentHeader.PathOf(directory, sequence), offset, what, Remedy);

    public static CorruptionException Of(UnreadableException unreadable) =>
        new(
            unreadable.Path,
            unreadable.Offset,
            $"the disk cannot read it ({unreadable.InnerException!.Message})",
            Remedy
        );

    public static RaftException Foreign(string path, LogIdentity found, LogIdentity expected) =>
        RaftException.CannotOpen(
            $"{path} belongs to member {found.MemberId} of cluster {found.ClusterId:x}, not to member {expected.MemberId} of cluster {expected.ClusterId:x}. "
                + "Put back the directory that belongs here, or choose another one."
        );
}
