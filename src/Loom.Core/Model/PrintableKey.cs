using System.Globalization;
using System.Text;

namespace Loom.Core.Model;

/// <summary>Formats a key as printable text, for a message or a record.</summary>
internal static class PrintableKey
{
    /// <summary>
    /// Returns the key with each backslash, and each byte that is not printable ASCII, written as \xNN.
    /// </summary>
    public static string Escape(ReadOnlyMemory<byte> key)
    {
        StringBuilder text = new();
        foreach (byte b in key.Span)
        {
            _ = b is >= 0x20 and < 0x7F and not (byte)'\\'
                ? text.Append((char)b)
                : text.Append(CultureInfo.InvariantCulture, $"\\x{b:x2}");
        }

        return text.ToString();
    }
}
