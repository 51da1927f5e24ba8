namespace Loom.Store.Mvcc;

/// <summary>
/// A read-ahead buffer for one thread that reads records in the order of the disk. Its bytes are not verified.
/// </summary>
internal sealed class RecordWindow
{
    private byte[] bytes = [];
    private long from;
    private int length;

    /// <summary>
    /// Returns the read-ahead bytes from the address <paramref name="place"/> of the record store on, or empty if that
    /// address is not in the buffer.
    /// </summary>
    public ReadOnlyMemory<byte> At(long place) =>
        place >= from && place < from + length ? bytes.AsMemory((int)(place - from)..length) : default;

    /// <summary>Forgets the bytes, which may be those of another record store.</summary>
    public void Clear() => length = 0;

    /// <summary>
    /// Makes this read-ahead buffer cover <paramref name="count"/> bytes from the address <paramref name="place"/> of
    /// the record store, and returns its memory for the caller to fill.
    /// </summary>
    public Memory<byte> MoveTo(long place, int count)
    {
        bytes = bytes.Length >= count ? bytes : new byte[Math.Max(count, 2 * bytes.Length)];
        from = place;
        length = count;
        return bytes.AsMemory(0, count);
    }
}
