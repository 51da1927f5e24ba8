namespace Loom.Raft.Platform;

/// <summary>The disk cannot read a part of a file that is open. For the log that is damage, which it repairs (L11).</summary>
internal sealed class UnreadableException(string path, long offset, IOException inner)
    : IOException($"Cannot read {path} at {offset}: {inner.Message}", inner)
{
    public string Path => path;

    public long Offset => offset;
}
