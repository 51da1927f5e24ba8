namespace Loom.Raft.Platform;

/// <summary>
/// Says that the disk cannot read a part of an open file. The log treats that as damage, and repairs it (rule L11).
/// </summary>
internal sealed class UnreadableException(string path, long offset, IOException inner)
    : IOException($"Cannot read {path} at {offset}: {inner.Message}", inner)
{
    public string Path => path;

    public long Offset => offset;
}
