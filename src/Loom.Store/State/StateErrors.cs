using Loom.Raft;

namespace Loom.Store.State;

/// <summary>Why a part of a checkpoint or snapshot cannot be read.</summary>
internal static class StateErrors
{
    public static RaftException Damaged(string part, string what) =>
        RaftException.Corruption(
            $"{part} is damaged ({what}). The checkpoint or snapshot that holds it cannot be used."
        );

    public static RaftException OtherFormat(string part, byte format, string known) =>
        OtherVersion($"{part} has format {format}; this version of Loom knows {known}");

    public static RaftException Unknown(string what) =>
        OtherVersion($"{what}, which this version of Loom does not know");

    private static RaftException OtherVersion(string why) =>
        RaftException.CannotOpen($"{why}. Start the version of Loom that wrote it.");
}
