using System.Globalization;
using System.Text;

namespace Loom.Orleans;

/// <summary>Parts of keys, and entity tags.</summary>
internal static class KeyText
{
    public static string Escape(string part) => Escape(Encoding.UTF8.GetBytes(part));

    /// <summary>As in a URL: no part holds a slash, so different parts give different keys. A grain's key may be any bytes.</summary>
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

    /// <summary>The entity tag of a key is the revision of its last change.</summary>
    public static string TagOf(long modRevision) => modRevision.ToString(CultureInfo.InvariantCulture);

    /// <summary>No tag is 0, the revision of a missing key. A tag that this package did not make is -1, which no key has.</summary>
    public static long RevisionOf(string? tag) =>
        string.IsNullOrEmpty(tag) ? 0
        : long.TryParse(tag, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) ? revision
        : -1;
}
