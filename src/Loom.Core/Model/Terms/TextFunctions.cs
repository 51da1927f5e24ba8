using System.Text;

namespace Loom.Core.Model;

/// <summary>Computes the methods of <see cref="string"/> on UTF-8. All searches are ordinal.</summary>
internal static class TextFunctions
{
    public static Scalar ToLower(in Scalar text)
    {
        byte[] lower = new byte[text.Length];
        bool isAscii = Ascii.ToLower(text.Bytes, lower, out _) == System.Buffers.OperationStatus.Done;
        return isAscii ? Scalar.OfText(lower) : Scalar.Of(FixedUnicode.ToLower(ScalarText.Format(text)));
    }

    public static Scalar ToUpper(in Scalar text)
    {
        byte[] upper = new byte[text.Length];
        bool isAscii = Ascii.ToUpper(text.Bytes, upper, out _) == System.Buffers.OperationStatus.Done;
        return isAscii ? Scalar.OfText(upper) : Scalar.Of(FixedUnicode.ToUpper(ScalarText.Format(text)));
    }

    public static Scalar Trim(in Scalar text) =>
        text.Bytes is [] or [> (byte)' ' and < 0x80, .., > (byte)' ' and < 0x80]
            ? text
            : Scalar.Of(FixedUnicode.Trim(ScalarText.Format(text)));

    public static Scalar Substring(in Scalar text, in Scalar start, in Scalar length)
    {
        string whole = ScalarText.Format(text);
        int from = (int)Int128.Clamp(start.Integer, 0, whole.Length);
        return Scalar.Of(whole.Substring(from, (int)Int128.Clamp(length.Integer, 0, whole.Length - from)));
    }

    public static Scalar IndexOf(in Scalar text, in Scalar part) =>
        Scalar.Of(
            text.Bytes.IndexOf(part.Bytes) is >= 0 and var at ? Encoding.UTF8.GetCharCount(text.Bytes[..at]) : -1
        );

    public static Scalar Replace(in Scalar text, in Scalar old, in Scalar replacement) =>
        old.Length == 0
            ? Scalar.Null
            : Scalar.Of(
                ScalarText
                    .Format(text)
                    .Replace(ScalarText.Format(old), ScalarText.Format(replacement), StringComparison.Ordinal)
            );

    public static Scalar CompareOrdinal(in Scalar left, in Scalar right) =>
        Scalar.Of(
            Math.Sign(
                string.CompareOrdinal(
                    left.IsNull ? null : ScalarText.Format(left),
                    right.IsNull ? null : ScalarText.Format(right)
                )
            )
        );
}
