namespace Loom.Raft;

/// <summary>
/// Data on a disk, or from another member, is damaged. The message names the file, the offset and the remedy. Loom
/// never repairs damage silently.
/// </summary>
public sealed class CorruptionException : RaftException
{
    /// <summary>Creates the exception for damage at an offset of a file, with a description and a remedy.</summary>
    public CorruptionException(string file, long offset, string what, string remedy)
        : base(RaftErrorCode.Corruption, $"{file} is damaged at offset {offset}: {what}. {remedy}")
    {
        File = file;
        Offset = offset;
    }

    /// <summary>
    /// Creates a copy of <paramref name="damage"/> whose message also says how the attempt to repair it ended.
    /// </summary>
    internal CorruptionException(CorruptionException damage, string more)
        : base(RaftErrorCode.Corruption, $"{damage.Message} {more}")
    {
        File = damage.File;
        Offset = damage.Offset;
    }

    /// <summary>
    /// Creates the exception for a file that is intact but must not be used any more. The message is used as it is.
    /// </summary>
    internal CorruptionException(string file, string message)
        : base(RaftErrorCode.Corruption, message) => File = file;

    /// <summary>The damaged file.</summary>
    public string File { get; }

    /// <summary>The position of the damage in the file, in bytes.</summary>
    public long Offset { get; }
}
