namespace Loom.Store.Storage;

/// <summary>
/// The reads of one <see cref="RecordReader"/> that are at the device: what wakes the reader, and how much was asked
/// for.
/// </summary>
internal sealed class ReadFlight : IDisposable
{
    private long bytes;

    /// <summary>Set after each read that ended.</summary>
    public ManualResetEventSlim Arrived { get; } = new();

    /// <summary>Bytes that FASTER asked the device for, since the last <see cref="Land"/>.</summary>
    public long Bytes => Volatile.Read(ref bytes);

    /// <summary>
    /// Any thread: FASTER reads the beginning of a record first, and the rest from the completion of that.
    /// </summary>
    public void Add(uint length) => Interlocked.Add(ref bytes, length);

    /// <summary>Nothing is under way any more.</summary>
    public void Land() => Volatile.Write(ref bytes, 0);

    public void Dispose() => Arrived.Dispose();
}
