using System.Buffers.Binary;
using Loom.Store.Model;

namespace Loom.Store.Mvcc;

/// <summary>
/// All of a record but its value. It stands in for a record that has no good copy (S9), also in snapshots and backups.
/// It counts in the sums of the state as the record did, and a copy that turns up later can be verified by it.
/// <code>
/// layout 0x18 │ create, version, lease, key as ever │ i32 bytes of the value │ u64 hash of the record (RecordMark); 0: not known
/// </code>
/// The head of a record in pieces has the same form (<see cref="RecordPieces"/>).
/// </summary>
internal static class RecordStub
{
    /// <summary>What stands in the place of the value.</summary>
    public const int TailBytes = sizeof(int) + sizeof(ulong);

    public static bool Is(ReadOnlySpan<byte> stored) => HasForm(stored, RecordCodec.Stub);

    public static bool HasForm(ReadOnlySpan<byte> stored, byte layout) =>
        stored.Length >= RecordCodec.HeaderBytes + TailBytes
        && RecordCodec.LayoutOf(stored) == layout
        && stored.Length == RecordCodec.HeaderBytes + BinaryPrimitives.ReadInt32LittleEndian(stored[25..]) + TailBytes;

    public static byte[] Of(in RecordHeader header, RecordMark mark)
    {
        int valueAt = RecordCodec.HeaderBytes + header.Key.Length;
        byte[] stub = new byte[valueAt + TailBytes];
        RecordCodec.WriteHeader(RecordCodec.Stub, header, stub);
        BinaryPrimitives.WriteInt32LittleEndian(stub.AsSpan(valueAt), mark.Bytes - valueAt);
        BinaryPrimitives.WriteUInt64LittleEndian(stub.AsSpan(valueAt + sizeof(int)), mark.Hash);
        return stub;
    }

    public static int ValueBytes(ReadOnlySpan<byte> stub) => BinaryPrimitives.ReadInt32LittleEndian(stub[^TailBytes..]);

    /// <summary>The mark of the record that it stands for.</summary>
    public static RecordMark MarkOf(ReadOnlySpan<byte> stub) =>
        new(
            BinaryPrimitives.ReadUInt64LittleEndian(stub[^sizeof(ulong)..]),
            stub.Length - TailBytes + ValueBytes(stub),
            RecordCodec.HasLease(stub)
        );

    /// <summary>Whether a copy is the record that the stub stands for.</summary>
    public static bool Fits(ReadOnlySpan<byte> stub, RecordKey at, ReadOnlySpan<byte> copy) =>
        MarkOf(stub) is var mark && (mark.Hash == 0 || RecordPieces.MarkOf(at, copy) == mark);

    /// <summary>What is stored of a record that holds no value: a tombstone, an empty value, or a head. Else null.</summary>
    public static byte[]? Rebuild(ReadOnlySpan<byte> stub, RecordKey at) =>
        at.Sub < 0 ? null
        : ValueBytes(stub) == 0 ? RecordCodec.WithLayout(stub[..^TailBytes], RecordCodec.Layout)
        : MarkOf(stub).Bytes > RecordPieces.MaxWholeBytes ? RecordCodec.WithLayout(stub, RecordCodec.Head)
        : null;

    /// <summary>For the reader that needs the value.</summary>
    public static LoomException ValueLost(RecordKey at, ReadOnlySpan<byte> key) =>
        new(
            LoomErrorCode.Corruption,
            $"The value of \"{PrintableKey.Escape(key.ToArray())}\" at revision {at.Main} is damaged, and no member that responds has a good copy. "
                + "If a member is down, start it. Otherwise put the key again, or delete it."
        );
}
