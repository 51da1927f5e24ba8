namespace Loom.Raft.Platform;

/// <summary>A shared buffer of zeros, for filling files.</summary>
internal static class ZeroBlock
{
    public static readonly byte[] Bytes = new byte[256 * 1024];
}
