using System.Text;
using Loom.Platform;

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

    public static int Hash(ReadOnlyMemory<byte> bytes, long more) =>
        (int)Crc32C.Append(Crc32C.Append(Crc32C.Start, more), bytes.Span);
}
