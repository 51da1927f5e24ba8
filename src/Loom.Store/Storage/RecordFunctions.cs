global using RecordSession = FASTER.core.ClientSession<
    Loom.Store.Storage.StoredKey,
    FASTER.core.SpanByte,
    uint,
    long,
    int,
    Loom.Store.Storage.RecordFunctions
>;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using FASTER.core;

namespace Loom.Store.Storage;

/// <summary>What FASTER calls while it appends. Never throws: a session goes on only when its callback returns.</summary>
/// <param name="memory">Learns where FASTER's pages are.</param>
internal sealed class RecordFunctions(MemoryPages memory) : FunctionsBase<StoredKey, SpanByte, uint, long, int>
{
    /// <summary>Writes the checksum and the record, and tells the record's address.</summary>
    /// <remarks>
    /// The source names the length that FASTER is to take: four bytes more than the record, which it begins with.
    /// </remarks>
    public override unsafe bool SingleWriter(
        ref StoredKey key,
        ref uint checksum,
        ref SpanByte source,
        ref SpanByte target,
        ref long address,
        ref UpsertInfo info,
        WriteReason reason
    )
    {
        target.Length = source.Length;
        BinaryPrimitives.WriteUInt32LittleEndian(target.AsSpan(), checksum);
        new ReadOnlySpan<byte>(source.ToPointer(), source.Length - sizeof(uint)).CopyTo(
            target.AsSpan()[sizeof(uint)..]
        );

        byte* logged = (byte*)Unsafe.AsPointer(ref target) - LoggedRecord.SizeOffset;

        // FASTER would link each record to the one before, and follow these links at each append.
        ((RecordInfo*)logged)->PreviousAddress = 0;
        address = info.Address;
        memory.Locate(address, (nint)logged);
        return true;
    }

    /// <summary>Nothing changes in place: a record that is appended again gets a new address.</summary>
    public override bool ConcurrentWriter(
        ref StoredKey key,
        ref uint checksum,
        ref SpanByte source,
        ref SpanByte target,
        ref long address,
        ref UpsertInfo info
    ) => false;
}
