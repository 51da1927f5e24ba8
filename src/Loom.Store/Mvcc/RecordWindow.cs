namespace Loom.Store.Mvcc;

/// <summary>The bytes that a reader in the order of the disk has fetched last. They are not verified. One thread.</summary>
internal sealed class RecordWindow
{
    private byte[] bytes = [];
    private long from;
    private int length;

    /// <summary>What it has from a place on. Empty: nothing.</summary>
    public ReadOnlyMemory<byte> At(long place) =>
        place >= from && place < from + length ? bytes.AsMemory((int)(place - from)..length) : default;

    /// <summary>Moves it to a place. The caller fills what is returned.</summary>
    public Memory<byte> MoveTo(long place, int count)
    {
        bytes = bytes.Length >= count ? bytes : new byte[Math.Max(count, 2 * bytes.Length)];
        (from, length) = (place, count);
        return bytes.AsMemory(0, count);
    }
}
