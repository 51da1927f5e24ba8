using System.Globalization;
using System.Text;

namespace Loom.Store.Typed;

/// <summary>
/// The chunks of one record of a map. In place of a large value the record holds a head, which names one upload and
/// the length. The chunks of an upload never change, and are deleted in the transaction that replaces the head.
/// </summary>
/// <param name="Prefix">What the keys of all chunks of the record begin with.</param>
internal readonly record struct Chunks(string Prefix)
{
    /// <summary>The transaction that publishes a value has an operation for each chunk, and 128 at most.</summary>
    public const int MaxCount = 64;

    /// <summary>That transaction reads all chunks. The store allows it 64 MiB, and all writes wait for it.</summary>
    public const int MaxValueBytes = 32 << 20;

    // Neither JSON nor MessagePack begins with C1.
    private static readonly byte[] Mark = [0xC1, .. "loom-chunks "u8];

    public KeyRange All => KeyText.Prefix(Prefix);

    public static bool IsHead(ReadOnlyMemory<byte> value) => value.Span.StartsWith(Mark);

    /// <summary>The bytes of a record's value, whether it is in chunks or not.</summary>
    public static int LengthOf(ReadOnlyMemory<byte> value) => Parse(value)?.Length ?? value.Length;

    public static byte[] Head(string upload, int length) =>
        [.. Mark, .. Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{upload} {length}"))];

    public byte[] Key(string upload, int number) =>
        KeyText.Bytes(string.Create(CultureInfo.InvariantCulture, $"{Prefix}{upload}/{number:D2}"));

    public KeyRange Of(string upload) => KeyText.Prefix($"{Prefix}{upload}/");

    /// <summary>The value of a head, read in one step at a revision (0: the newest). Null: its chunks are gone.</summary>
    public byte[]? Read(Reader reader, ReadOnlyMemory<byte> head, long revision)
    {
        if (Parse(head) is not (string upload, int length))
        {
            return null;
        }

        IReadOnlyList<KeyValue> chunks = reader
            .Range(new RangeQuery(Of(upload)) { Revision = new Revision(revision), Limit = MaxCount })
            .Pairs;
        if (chunks.Sum(chunk => (long)chunk.Value.Length) != length)
        {
            return null;
        }

        byte[] value = new byte[length];
        int at = 0;
        foreach (KeyValue chunk in chunks)
        {
            chunk.Value.CopyTo(value.AsMemory(at));
            at += chunk.Value.Length;
        }

        return value;
    }

    private static (string Upload, int Length)? Parse(ReadOnlyMemory<byte> value) =>
        IsHead(value)
        && Encoding.UTF8.GetString(value.Span[Mark.Length..]).Split(' ') is [string upload, string digits]
        && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out int length)
            ? (upload, length)
            : null;
}
