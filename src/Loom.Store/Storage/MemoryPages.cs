using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>
/// Reads the records that FASTER has in memory, by their address. Any thread, without a session: a reader holds up
/// neither the writer nor a checkpoint.
/// </summary>
/// <remarks>
/// FASTER's pages are a ring of pinned arrays that live as long as the store object, also after it is disposed. It
/// raises its head address before it clears a page. So a copy is good if the record is above the head afterwards.
/// </remarks>
internal sealed unsafe class MemoryPages(LogAccessor<StoredKey, SpanByte> log, int pageBytes)
{
    private readonly nint[] starts = new nint[log.BufferSize];
    private readonly int pageBits = int.Log2(pageBytes);

    /// <summary>FASTER has shown where an address is in its memory. Before a reader can know that address.</summary>
    public void Locate(long address, nint pointer) =>
        starts[(address >> pageBits) & (starts.Length - 1)] = pointer - (nint)(address & (pageBytes - 1));

    /// <summary>Asks the processor for the beginning of a record that will be copied soon.</summary>
    public void Prefetch(long address)
    {
        if (address >= log.HeadAddress)
        {
            byte* start = PointerTo(address);
            for (int at = 0; at < 384; at += 64)
            {
                Mvcc.Prefetch.Line(in start[at]);
            }
        }
    }

    /// <summary>False: the record is only in the files.</summary>
    public bool TryCopy(long address, ref FoundRecord found)
    {
        if (address < log.HeadAddress)
        {
            return false;
        }

        found.Take(new ReadOnlySpan<byte>(PointerTo(address), RoomAt(address)), RoomAt(address));
        return IsStillThere(address);
    }

    /// <summary>Copies bytes of one page. False: they are only in the files.</summary>
    public bool TryCopy(long address, Span<byte> target)
    {
        if (address < log.HeadAddress)
        {
            return false;
        }

        new ReadOnlySpan<byte>(PointerTo(address), RoomAt(address))[..target.Length].CopyTo(target);
        return IsStillThere(address);
    }

    /// <summary>Bytes from an address to the end of its page.</summary>
    public int RoomAt(long address) => pageBytes - (int)(address & (pageBytes - 1));

    private bool IsStillThere(long address)
    {
        Volatile.ReadBarrier();
        bool isStillThere = address >= log.HeadAddress;
        GC.KeepAlive(log);
        return isStillThere;
    }

    /// <summary>At a start, before any reader: the memory of the addresses from one to another within a page.</summary>
    public Span<byte> Between(long from, long until) => new(PointerTo(from), (int)(until - from));

    private byte* PointerTo(long address) =>
        (byte*)starts[(address >> pageBits) & (starts.Length - 1)] + (address & (pageBytes - 1));
}
