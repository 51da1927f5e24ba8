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

/// <summary>
/// The callbacks through which FASTER appends a record. They never throw, because a session continues only when its
/// callback returns.
/// </summary>
/// <param name="memory">Is told where FASTER's pages lie in memory.</param>
internal sealed class RecordFunctions(MemoryPages memory) : FunctionsBase<StoredKey, SpanByte, uint, long, int>
{
    /// <summary>
    /// Copies the checksum and the record into the log, and returns the record's address in <paramref name="address"/>.
    /// </summary>
    /// <remarks>
    /// The source starts with the record, but its length is four bytes more, so that FASTER also allocates space for
    /// the checksum.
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

    /// <summary>Refuses every update in place, so a record that is appended again gets a new address.</summary>
    public override bool ConcurrentWriter(
        ref StoredKey key,
        ref uint checksum,
        ref SpanByte source,
        ref SpanByte target,
        ref long address,
        ref UpsertInfo info
    ) => false;
}
