using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>
/// Reads the records that FASTER has in memory, by their address. Any thread may read. It needs no FASTER session, so a
/// reader delays neither the writer nor a checkpoint.
/// </summary>
/// <remarks>
/// FASTER's pages are a ring of pinned arrays that live as long as the store object, even after it is disposed of.
/// FASTER raises its head address before it clears a page for reuse. So a reader copies first, and the copy is valid if
/// the record's address is still at or above the head afterwards.
/// </remarks>
internal sealed unsafe class MemoryPages(LogAccessor<StoredKey, SpanByte> log, int pageBytes)
{
    private readonly nint[] starts = new nint[log.BufferSize];
    private readonly int pageBits = int.Log2(pageBytes);

    /// <summary>
    /// Remembers where the page of a log address lies in memory. It must be called before any reader can learn that
    /// address.
    /// </summary>
    public void Locate(long address, nint pointer) =>
        starts[(address >> pageBits) & (starts.Length - 1)] = pointer - (nint)(address & (pageBytes - 1));

    /// <summary>Prefetches the start of a record that will be copied soon into the CPU cache.</summary>
    public void Prefetch(long address, int lines = 6)
    {
        if (address >= log.HeadAddress)
        {
            byte* start = PointerTo(address);
            for (int at = 0; at < 64 * lines; at += 64)
            {
                Mvcc.Prefetch.Line(in start[at]);
            }
        }
    }

    /// <summary>
    /// Copies the record at an address. Returns false if it is no longer in memory, and must be read from the files.
    /// </summary>
    public bool TryCopy(long address, ref FoundRecord found)
    {
        if (address < log.HeadAddress)
        {
            return false;
        }

        found.Take(new ReadOnlySpan<byte>(PointerTo(address), RoomAt(address)), RoomAt(address));
        return IsStillThere(address);
    }

    /// <summary>
    /// Copies bytes of one page. Returns false if they are no longer in memory, and must be read from the files.
    /// </summary>
    public bool TryCopy(long address, Span<byte> target)
    {
        if (address < log.HeadAddress)
        {
            return false;
        }

        new ReadOnlySpan<byte>(PointerTo(address), RoomAt(address))[..target.Length].CopyTo(target);
        return IsStillThere(address);
    }

    /// <summary>Returns the number of bytes from an address to the end of its page.</summary>
    public int RoomAt(long address) => pageBytes - (int)(address & (pageBytes - 1));

    private bool IsStillThere(long address)
    {
        Volatile.ReadBarrier();
        bool isStillThere = address >= log.HeadAddress;
        GC.KeepAlive(log);
        return isStillThere;
    }

    /// <summary>
    /// Returns the memory of a range of addresses within one page, so that a start can fill it. Use it only before
    /// there are readers.
    /// </summary>
    public Span<byte> Between(long from, long until) => new(PointerTo(from), (int)(until - from));

    private byte* PointerTo(long address) =>
        (byte*)starts[(address >> pageBits) & (starts.Length - 1)] + (address & (pageBytes - 1));
}
