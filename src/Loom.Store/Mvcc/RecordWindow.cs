namespace Loom.Store.Mvcc;

/// <summary>
/// A read-ahead buffer for one thread that reads records in the order of the disk. Its bytes are not verified.
/// </summary>
internal sealed class RecordWindow
{
    private byte[] bytes = [];
    private long from;
    private int length;

    /// <summary>Returns the buffered bytes from a place on, or empty if that place is not in the buffer.</summary>
    public ReadOnlyMemory<byte> At(long place) =>
        place >= from && place < from + length ? bytes.AsMemory((int)(place - from)..length) : default;

    /// <summary>Moves the window to a place, and returns the buffer for the caller to fill.</summary>
    public Memory<byte> MoveTo(long place, int count)
    {
        bytes = bytes.Length >= count ? bytes : new byte[Math.Max(count, 2 * bytes.Length)];
        (from, length) = (place, count);
        return bytes.AsMemory(0, count);
    }
}
