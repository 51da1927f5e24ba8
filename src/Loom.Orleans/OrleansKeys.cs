using System.Globalization;
using System.Text;

namespace Loom.Orleans;

/// <summary>Escapes the parts of keys, and converts between Orleans' ETags and the store's revisions.</summary>
internal static class OrleansKeys
{
    public static string Escape(string part) => Escape(Encoding.UTF8.GetBytes(part));

    /// <summary>
    /// Percent-encodes one part of a key, which may be any bytes, as a grain's key is. The result has no slash, so
    /// different parts always give different keys.
    /// </summary>
    public static string Escape(ReadOnlySpan<byte> part)
    {
        StringBuilder text = new(part.Length);
        foreach (byte one in part)
        {
            _ = one is > 0x20 and < 0x7F and not (byte)'/' and not (byte)'%'
                ? text.Append((char)one)
                : text.Append(CultureInfo.InvariantCulture, $"%{one:X2}");
        }

        return text.ToString();
    }

    public static byte[] Unescape(string text)
    {
        List<byte> part = new(text.Length);
        for (int i = 0; i < text.Length; i += text[i] == '%' ? 3 : 1)
        {
            part.Add(text[i] == '%' ? Convert.FromHexString(text.AsSpan(i + 1, 2))[0] : (byte)text[i]);
        }

        return [.. part];
    }

    /// <summary>Returns the ETag of a key, which is the revision of its last change as text.</summary>
    public static string TagOf(long modRevision) => modRevision.ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// Returns the revision that an ETag stands for. No ETag gives 0, the revision of a missing key. An ETag that this
    /// package did not make gives -1, which no key has.
    /// </summary>
    public static long RevisionOf(string? tag) =>
        string.IsNullOrEmpty(tag) ? 0
        : long.TryParse(tag, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) ? revision
        : -1;
}
