using System.Runtime.InteropServices;
using System.Text;

namespace Loom.Core.Model;

/// <summary>
/// Helpers for keys and values as bytes. Record types hash their content with it, because the default equality of
/// <c>ReadOnlyMemory</c> compares where the bytes are.
/// </summary>
internal static class Bytes
{
    /// <summary>
    /// A UTF-8 encoding that throws at invalid text, such as half a surrogate pair. A replacement character would turn
    /// two different keys into one.
    /// </summary>
    public static readonly UTF8Encoding Strict = new(false, throwOnInvalidBytes: true);

    /// <summary>Returns a hash for a table in memory. It differs between processes, so nothing may store it.</summary>
    /// <remarks>
    /// Callers choose the bytes. With a hash that they can predict, thousands of their keys could fall into one bucket,
    /// and each lookup would pass them all. The hash of strings is the one that .NET has made against that.
    /// </remarks>
    public static int Hash(ReadOnlySpan<byte> bytes, long more)
    {
        int oddByte = bytes.Length % 2 == 1 ? 1 + bytes[^1] : 0;
        return HashCode.Combine(
            string.GetHashCode(MemoryMarshal.Cast<byte, char>(bytes)),
            oddByte,
            (int)more,
            more >> 32
        );
    }

    /// <inheritdoc cref="Hash(ReadOnlySpan{byte}, long)"/>
    public static int Hash(ReadOnlyMemory<byte> bytes, long more) => Hash(bytes.Span, more);
}
