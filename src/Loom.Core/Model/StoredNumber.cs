using System.Globalization;
using System.Text;

namespace Loom.Store.Model;

/// <summary>A counter as a value: decimal text, which is also the JSON of the number. Every member reads it alike (T4).</summary>
internal static class StoredNumber
{
    public static byte[] Write(long value) => Encoding.UTF8.GetBytes(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>Null: it is no long. White space may stand around it, as a shell leaves it.</summary>
    public static long? Read(ReadOnlySpan<byte> value) =>
        long.TryParse(value, NumberStyles.Integer, CultureInfo.InvariantCulture, out long number) ? number : null;
}
