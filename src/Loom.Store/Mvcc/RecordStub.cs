using System.Buffers.Binary;
using Loom.Core.Model;

namespace Loom.Store.Mvcc;

/// <summary>
/// Encodes a <i>stub</i>, which is all of a record but its value. It stands in for a damaged record of which no good
/// copy exists, also in snapshots and backups (rule S9).
/// </summary>
/// <remarks>
/// <para>A stub counts in the sums of the state as its record did, and can verify a copy that turns up later. The head
/// of a record in pieces has the same form (<see cref="RecordPieces"/>).</para>
/// <code>
/// layout 0x18 │ create, version, lease, key, tail │ i32 bytes of the value │ u64 hash of the record, or 0 if unknown
/// </code>
/// </remarks>
internal static class RecordStub
{
    /// <summary>
    /// The bytes at the end of a stub, which replaces a record whose value is lost. They hold a length and a hash in
    /// place of the value.
    /// </summary>
    public const int TrailerBytes = sizeof(int) + sizeof(ulong);

    public static bool Is(ReadOnlySpan<byte> stored) => HasForm(stored, RecordCodec.Stub);

    public static bool HasForm(ReadOnlySpan<byte> stored, byte layout) =>
        stored.Length >= RecordCodec.HeaderBytes + TrailerBytes
        && RecordCodec.LayoutOf(stored) == layout
        && stored.Length == RecordCodec.ValueAt(stored) + TrailerBytes;

    public static byte[] Of(in RecordHeader header, RecordMark mark)
    {
        int valueAt = header.Bytes;
        byte[] stub = new byte[valueAt + TrailerBytes];
        RecordCodec.WriteHeader(RecordCodec.Stub, header, stub);
        BinaryPrimitives.WriteInt32LittleEndian(stub.AsSpan(valueAt), mark.Bytes - valueAt);
        BinaryPrimitives.WriteUInt64LittleEndian(stub.AsSpan(valueAt + sizeof(int)), mark.Hash);
        return stub;
    }

    public static int ValueBytes(ReadOnlySpan<byte> stub) =>
        BinaryPrimitives.ReadInt32LittleEndian(stub[^TrailerBytes..]);

    /// <summary>
    /// Returns the hash and size of the original record from its stub, which is all of the record but its lost value.
    /// </summary>
    public static RecordMark MarkOf(ReadOnlySpan<byte> stub) =>
        new(
            BinaryPrimitives.ReadUInt64LittleEndian(stub[^sizeof(ulong)..]),
            stub.Length - TrailerBytes + ValueBytes(stub),
            RecordCodec.HasLease(stub)
        );

    /// <summary>
    /// Returns whether <paramref name="copy"/> is the original of a damaged record, by the hash and size in its
    /// <paramref name="stub"/> (all of the record but its value). If the stub has no hash, any copy fits.
    /// </summary>
    public static bool Fits(ReadOnlySpan<byte> stub, RecordKey at, ReadOnlySpan<byte> copy) =>
        MarkOf(stub) is var mark && (mark.Hash == 0 || RecordPieces.MarkOf(at, copy) == mark);

    /// <summary>
    /// Rebuilds stored bytes from their stub alone, if they hold no value: a tombstone, an empty value, or the head of
    /// a record in pieces. Otherwise returns null.
    /// </summary>
    public static byte[]? Rebuild(ReadOnlySpan<byte> stub, RecordKey at) =>
        at.Sub < 0 ? null
        : ValueBytes(stub) == 0 ? RecordCodec.WithLayout(stub[..^TrailerBytes], RecordCodec.Layout)
        : MarkOf(stub).Bytes > RecordPieces.MaxWholeBytes ? RecordCodec.WithLayout(stub, RecordCodec.Head)
        : null;

    /// <summary>Creates the error for a reader that needs a value of which only the stub is left.</summary>
    public static LoomException ValueLost(RecordKey at, ReadOnlySpan<byte> key) =>
        new(
            LoomErrorCode.Corruption,
            $"The value of \"{PrintableKey.Escape(key.ToArray())}\" at revision {at.Main} is damaged, and no member that responds has a good copy. "
                + "If a member is down, start it. Otherwise put the key again, or delete it."
        );
}
