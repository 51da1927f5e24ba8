using System.Text;

namespace Loom.Store.Typed;

/// <summary>Keys as text and as bytes.</summary>
internal static class KeyText
{
    /// <summary>Throws at half a surrogate pair. A replacement character would make two keys into one.</summary>
    public static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    public static byte[] Bytes(string key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Strict.GetBytes(key);
    }

    public static string Of(ReadOnlyMemory<byte> key) => Encoding.UTF8.GetString(key.Span);

    public static KeyRange Single(string key) => KeyRange.Single(Bytes(key));

    public static KeyRange Prefix(string prefix) => KeyRange.Prefix(Bytes(prefix));

    /// <summary>A key in a message.</summary>
    public static string Show(string key) =>
        $"'{(key.Length > 200 ? key[..200] + "…" : key).Replace(KeyFormat.Separator, ',')}'";
}
