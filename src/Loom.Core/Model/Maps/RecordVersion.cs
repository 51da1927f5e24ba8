using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Loom.Core.Model;

/// <summary>
/// Adds and removes the version that is stored before a record's value: the byte C1, <c>loom-version </c>, the number
/// and a space. A value without that mark has version 1. This is a stored format.
/// </summary>
internal static class RecordVersion
{
    // Neither JSON nor MessagePack begins with C1, so no value of theirs is taken for a mark.
    private static readonly byte[] Mark = [0xC1, .. "loom-version "u8];

    /// <summary>
    /// Returns a value with its version mark. Version 1 needs no mark, unless the value itself starts like one and
    /// would be misread without it.
    /// </summary>
    public static byte[] Add(int version, byte[] value) =>
        version == 1 && !value.AsSpan().StartsWith(Mark)
            ? value
            : [.. Mark, .. Encoding.UTF8.GetBytes(version.ToString(CultureInfo.InvariantCulture) + " "), .. value];

    /// <summary>Splits a stored value into its version and the serializer's bytes.</summary>
    public static (int Version, ReadOnlyMemory<byte> Value) Split(ReadOnlyMemory<byte> stored) =>
        stored.Span.StartsWith(Mark)
        && Utf8Parser.TryParse(stored.Span[Mark.Length..], out int version, out int digits)
        && version > 0
        && stored.Span[(Mark.Length + digits)..] is [(byte)' ', ..]
            ? (version, stored[(Mark.Length + digits + 1)..])
            : (1, stored);
}
