namespace Loom.Store.Mvcc;

/// <summary>
/// How a record is stored that is larger than the record store takes in one: in pieces, and a head that stands for the
/// whole. A reader gets the record as it was, so nothing else knows of it:
/// the state and its hashes are the same on members that store it otherwise.
/// <code>
/// head    at main.sub                layout 0x12 │ as the record's stub (RecordStub)
/// piece i at main.-(1 + 16 sub + i)  layout 0x14 │ create, version, lease, key as ever │ 1 MiB of the value; the last one less
/// </code>
/// Pieces have the key in them, because the store asks with it whether a record is still needed.
/// </summary>
internal static class RecordPieces
{
    /// <summary>Largest record that is stored whole.</summary>
    public const int MaxWholeBytes = 2 << 20;

    /// <summary>Largest record at all: no command is longer.</summary>
    public const int MaxBytes = MaxPieces * PieceBytes;

    private const int MaxPieces = 16;
    private const int PieceBytes = 1 << 20;

    /// <summary>Key of a piece.</summary>
    public static RecordKey KeyOf(RecordKey record, int piece) =>
        new(record.Main, checked(-1 - (record.Sub * MaxPieces) - piece));

    /// <summary>Key of the record that a piece belongs to; of any other record its own.</summary>
    public static RecordKey OwnerOf(RecordKey at) => at.Sub >= 0 ? at : new(at.Main, (-1 - at.Sub) / MaxPieces);

    /// <summary>How many pieces a record has.</summary>
    public static int Count(int valueBytes) => (valueBytes + PieceBytes - 1) / PieceBytes;

    /// <summary>Which piece stands at a key, as a bit.</summary>
    public static int BitOf(RecordKey at) => 1 << ((-1 - at.Sub) % MaxPieces);

    /// <summary>Whether a record, or the one that a stub stands for, is stored in pieces.</summary>
    public static bool IsCut(ReadOnlySpan<byte> record) =>
        (RecordStub.Is(record) ? RecordStub.MarkOf(record).Bytes : record.Length) > MaxWholeBytes;

    /// <summary>Cuts a record: its pieces first, its head last. Of a stub, each piece is a stub.</summary>
    public static void Cut(RecordKey at, ReadOnlySpan<byte> record, Action<RecordKey, byte[]> append)
    {
        RecordHeader header = RecordCodec.ReadHeader(at, record);
        RecordMark mark = MarkOf(at, record);
        int valueAt = RecordCodec.HeaderBytes + header.Key.Length;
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

    /// <summary>Whether what is stored at a key is the head of a record in pieces.</summary>
    public static bool IsHead(ReadOnlySpan<byte> stored) => RecordStub.HasForm(stored, RecordCodec.Head);

    /// <summary>The mark of the record that is stored so: whole, in pieces, or as a stub.</summary>
    public static RecordMark MarkOf(RecordKey at, ReadOnlySpan<byte> stored) =>
        IsHead(stored) || RecordStub.Is(stored) ? RecordStub.MarkOf(stored) : RecordMark.Of(at, stored);

    /// <summary>Puts a record together. If a piece is a stub, so is the record. False: a piece is gone.</summary>
    public static bool TryJoin(
        RecordKey at,
        ReadOnlySpan<byte> head,
        IRecordReads pieces,
        out ReadOnlyMemory<byte> record
    )
    {
        record = default;
        int valueAt = head.Length - RecordStub.TailBytes;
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
