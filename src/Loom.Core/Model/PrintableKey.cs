using System.Globalization;
using System.Text;

namespace Loom.Store.Model;

/// <summary>A key in a message or a record.</summary>
internal static class PrintableKey
{
    /// <summary>Other bytes than printable ASCII become \xNN, and so does the backslash.</summary>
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
