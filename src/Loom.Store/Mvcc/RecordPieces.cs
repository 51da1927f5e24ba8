namespace Loom.Store.Mvcc;

/// <summary>
/// Splits a record that is too large for the record store into pieces and a head, and joins them again.
/// </summary>
/// <remarks>
/// <para>A reader gets the record back whole, so nothing else knows of the pieces. The state and its hashes are the
/// same on members that store the record differently.</para>
/// <code>
/// head      at main.sub                 layout 0x12 │ the rest as in a stub (RecordStub)
/// piece i   at main.-(1 + 16 sub + i)   layout 0x14 │ create, version, lease, key, tail │ up to 1 MiB of the value
/// </code>
/// <para>Each piece repeats the key, because the store needs it to ask whether the record is still needed.</para>
/// </remarks>
internal static class RecordPieces
{
    /// <summary>The size of the largest record that is stored whole.</summary>
    public const int MaxWholeBytes = 2 << 20;

    /// <summary>The size of the largest possible record. No command is longer.</summary>
    public const int MaxBytes = MaxPieces * PieceBytes;

    private const int MaxPieces = 16;
    private const int PieceBytes = 1 << 20;

    /// <summary>Returns the position under which a piece of a record is stored.</summary>
    public static RecordKey KeyOf(RecordKey record, int piece) =>
        new(record.Main, checked(-1 - (record.Sub * MaxPieces) - piece));

    /// <summary>
    /// Returns the position of the record that a piece belongs to. Any other position is returned unchanged.
    /// </summary>
    public static RecordKey OwnerOf(RecordKey at) => at.Sub >= 0 ? at : new(at.Main, (-1 - at.Sub) / MaxPieces);

    /// <summary>Returns the number of pieces for a value of this size.</summary>
    public static int Count(int valueBytes) => (valueBytes + PieceBytes - 1) / PieceBytes;

    /// <summary>
    /// Returns the bit that stands for one piece of a large record, given the piece's position, in a mask of the pieces
    /// that were found.
    /// </summary>
    public static int BitOf(RecordKey at) => 1 << ((-1 - at.Sub) % MaxPieces);

    /// <summary>
    /// Returns whether a record is so large that it is stored in pieces. For a stub, which replaces a record whose
    /// value is lost, the size of the original counts.
    /// </summary>
    public static bool IsCut(ReadOnlySpan<byte> record) =>
        (RecordStub.Is(record) ? RecordStub.MarkOf(record).Bytes : record.Length) > MaxWholeBytes;

    /// <summary>
    /// Splits a record, and appends first its pieces and then its head. If the record is a stub, each piece is a stub.
    /// </summary>
    public static void Cut(RecordKey at, ReadOnlySpan<byte> record, Action<RecordKey, byte[]> append)
    {
        RecordHeader header = RecordCodec.ReadHeader(at, record);
        RecordMark mark = MarkOf(at, record);
        int valueAt = header.Bytes;
        for (int i = 0, from = valueAt; from < mark.Bytes; i++, from += PieceBytes)
        {
            int length = Math.Min(PieceBytes, mark.Bytes - from);
            append(
                KeyOf(at, i),
                RecordStub.Is(record)
                    ? RecordStub.Of(header, new(0, valueAt + length))
                    : [RecordCodec.Piece, .. record[1..valueAt], .. record.Slice(from, length)]
            );
        }

        append(at, RecordCodec.WithLayout(RecordStub.Of(header, mark), RecordCodec.Head));
    }

    /// <summary>
    /// Returns whether stored bytes are the head of a large record, whose value is stored separately in pieces.
    /// </summary>
    public static bool IsHead(ReadOnlySpan<byte> stored) => RecordStub.HasForm(stored, RecordCodec.Head);

    /// <summary>
    /// Returns the hash and size of the original record, whether <paramref name="stored"/> is that whole record, the
    /// head of its pieces, or a stub without its lost value.
    /// </summary>
    public static RecordMark MarkOf(RecordKey at, ReadOnlySpan<byte> stored) =>
        IsHead(stored) || RecordStub.Is(stored) ? RecordStub.MarkOf(stored) : RecordMark.Of(at, stored);

    /// <summary>
    /// Joins the pieces of a record. If a piece is a stub, the result is a stub. Returns false if a piece is missing.
    /// </summary>
    public static bool TryJoin(
        RecordKey at,
        ReadOnlySpan<byte> head,
        IRecordReads pieces,
        out ReadOnlyMemory<byte> record
    )
    {
        record = default;
        int valueAt = head.Length - RecordStub.TrailerBytes;
        byte[] whole = GC.AllocateUninitializedArray<byte>(valueAt + RecordStub.ValueBytes(head));
        head[..valueAt].CopyTo(whole);
        whole[0] = RecordCodec.Layout;
        for (int i = 0, from = valueAt; from < whole.Length; i++, from += PieceBytes)
        {
            bool isThere = pieces.TryRead(KeyOf(at, i), out ReadOnlyMemory<byte> piece);
            if (isThere && RecordStub.Is(piece.Span))
            {
                record = RecordCodec.WithLayout(head, RecordCodec.Stub);
                return true;
            }

            if (!isThere || piece.Length != valueAt + Math.Min(PieceBytes, whole.Length - from))
            {
                return false;
            }

            piece.Span[valueAt..].CopyTo(whole.AsSpan(from));
        }

        record = whole;
        return true;
    }
}
