using System.Text;

namespace Loom.Core.Records;

/// <summary>Converts keys between text and their UTF-8 bytes.</summary>
internal static class KeyText
{
    public static UTF8Encoding Strict => Model.Bytes.Strict;

    public static byte[] Bytes(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Strict.GetBytes(key);
    }

    public static string Of(ReadOnlyMemory<byte> key) => Encoding.UTF8.GetString(key.Span);

    public static KeyRange Prefix(string prefix) => KeyRange.Prefix(Bytes(prefix));

    /// <summary>
    /// Formats a key for an error message: quoted, cut off after 200 characters, and with commas between the parts of a
    /// tuple.
    /// </summary>
    public static string Show(string key) =>
        $"'{(key.Length > 200 ? key[..200] + "…" : key).Replace(KeyFormat.Separator, ',')}'";
}
