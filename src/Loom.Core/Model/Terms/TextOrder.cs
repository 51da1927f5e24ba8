using System.Collections.Frozen;
using System.Text;

namespace Loom.Core.Model;

/// <summary>The order in which queries and indexes sort text: "Ábel", "de Vries", "Zimmer".</summary>
/// <remarks>
/// <para>People expect an order that ignores case and accents, and all members must agree on it. The cultures of a runtime
/// differ between machines, so this order has its own table. Text is first compared <em>folded</em>: in lower case, without
/// accents, and by code points. Of texts that fold alike, the folded one comes first, and the others follow by their bytes.
/// So only equal texts tie.</para>
/// <code>
/// encoded = folded                 if the text is not empty, and is its own fold
///         | folded 02 original     otherwise
/// </code>
/// <para>The bytes 00 to 03 are written as 03 and the byte plus 4. So 00 stays free to separate parts, and 01 to stand for
/// null. Indexes hold this encoding, so it is a stored format.</para>
/// </remarks>
internal static class TextOrder
{
    private const byte OriginalFollows = 2;
    private const byte Escape = 3;

    private static readonly FrozenDictionary<int, byte[]> Plain = Accents
        .SelectMany(row => row.Accented.Select(letter => (Letter: (int)letter, row.Plain)))
        .ToFrozenDictionary(one => one.Letter, one => Encoding.UTF8.GetBytes(one.Plain));

    /// <summary>Compares two texts in UTF-8, as their encodings compare.</summary>
    public static int Compare(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        // Most texts differ in an early ASCII letter, which needs no table.
        for (int i = 0; i < left.Length && i < right.Length && (left[i] | right[i]) < 0x80; i++)
        {
            if (Lower(left[i]) - Lower(right[i]) is not 0 and var difference)
            {
                return difference;
            }
        }

        return left.SequenceEqual(right) ? 0 : Encode(left).AsSpan().SequenceCompareTo(Encode(right));
    }

    /// <summary>Returns bytes that sort in this order, and that differ for different texts.</summary>
    public static byte[] Encode(ReadOnlySpan<byte> text)
    {
        byte[] folded = EncodePrefix(text);
        return !text.IsEmpty && text.SequenceEqual(folded)
            ? folded
            : [.. folded, OriginalFollows, .. Escaped(text.ToArray())];
    }

    /// <summary>Returns the bytes with which the encoding of each text starts that starts with this one.</summary>
    public static byte[] EncodePrefix(ReadOnlySpan<byte> text)
    {
        byte[] lower = new byte[text.Length];
        return Escaped(Ascii.ToLower(text, lower, out _) == System.Buffers.OperationStatus.Done ? lower : Fold(text));
    }

    private static int Lower(byte letter) => letter is >= (byte)'A' and <= (byte)'Z' ? letter + ('a' - 'A') : letter;

    private static byte[] Fold(ReadOnlySpan<byte> text)
    {
        List<byte> folded = new(text.Length);
        Span<byte> encoded = stackalloc byte[4];
        foreach (Rune letter in FixedUnicode.ToLower(Encoding.UTF8.GetString(text)).EnumerateRunes())
        {
            bool isCombiningAccent = letter.Value is >= 0x300 and <= 0x36F;
            if (!isCombiningAccent)
            {
                folded.AddRange(
                    Plain.TryGetValue(letter.Value, out byte[]? plain) ? plain : encoded[..letter.EncodeToUtf8(encoded)]
                );
            }
        }

        return [.. folded];
    }

    private static byte[] Escaped(byte[] text)
    {
        if (!text.AsSpan().ContainsAnyInRange((byte)0, Escape))
        {
            return text;
        }

        List<byte> escaped = new(2 * text.Length);
        foreach (byte one in text)
        {
            if (one <= Escape)
            {
                escaped.Add(Escape);
            }

            escaped.Add(one <= Escape ? (byte)(one + Escape + 1) : one);
        }

        return [.. escaped];
    }

    /// <summary>The letters, in lower case, that sort as others.</summary>
    private static (string Plain, string Accented)[] Accents =>
        [
            ("a", "àáâãäåāăąǎǟǡǻȁȃȧḁạảấầẩẫậắằẳẵặ"),
            ("ae", "ǣǽæ"),
            ("b", "ḃḅḇ"),
            ("c", "çćĉċčḉ"),
            ("d", "ďḋḍḏḑḓđð"),
            ("e", "èéêëēĕėęěȅȇȩḕḗḙḛḝẹẻẽếềểễệ"),
            ("f", "ḟ"),
            ("g", "ĝğġģǧǵḡ"),
            ("h", "ĥȟḣḥḧḩḫẖħ"),
            ("i", "ìíîïĩīĭįǐȉȋḭḯỉịıİ"),
            ("ij", "ĳ"),
            ("j", "ĵǰ"),
            ("k", "ķǩḱḳḵ"),
            ("l", "ĺļľḷḹḻḽł"),
            ("m", "ḿṁṃ"),
            ("n", "ñńņňǹṅṇṉṋŋ"),
            ("o", "òóôõöōŏőơǒǫǭǿȍȏȫȭȯȱṍṏṑṓọỏốồổỗộớờởỡợø"),
            ("oe", "œ"),
            ("p", "ṕṗ"),
            ("r", "ŕŗřȑȓṙṛṝṟ"),
            ("s", "śŝşšșṡṣṥṧṩẛſ"),
            ("ss", "ß"),
            ("t", "ţťțṫṭṯṱẗŧ"),
            ("th", "þ"),
            ("u", "ùúûüũūŭůűųưǔǖǘǚǜȕȗṳṵṷṹṻụủứừửữự"),
            ("v", "ṽṿ"),
            ("w", "ŵẁẃẅẇẉẘ"),
            ("x", "ẋẍ"),
            ("y", "ýÿŷȳẏẙỳỵỷỹ"),
            ("z", "źżžẑẓẕ"),
            ("ʒ", "ǯ"),
            ("α", "ά"),
            ("ε", "έ"),
            ("η", "ή"),
            ("ι", "ΐίϊ"),
            ("ο", "ό"),
            ("σ", "ς"),
            ("υ", "ΰϋύ"),
            ("ω", "ώ"),
            ("е", "ё"),
        ];
}
