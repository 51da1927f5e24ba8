using System.Globalization;
using System.Text;

namespace Loom.Core.Model;

/// <summary>
/// Encodes a counter as decimal text, which is also the JSON of the number. Every member parses it alike (rule T4).
/// </summary>
internal static class StoredNumber
{
    public static byte[] Write(long value) => Encoding.UTF8.GetBytes(value.ToString(CultureInfo.InvariantCulture));

    /// <summary>
    /// Parses a counter, or returns null if the value is no <c>long</c>. White space around the number is allowed,
    /// because a shell leaves it.
    /// </summary>
    public static long? Read(ReadOnlySpan<byte> value) =>
        long.TryParse(value, NumberStyles.Integer, CultureInfo.InvariantCulture, out long number) ? number : null;
}
