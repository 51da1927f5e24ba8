using System.Buffers.Text;
using System.Text;

namespace Loom.Store.Typed;

/// <summary>Bytes stay bytes. As JSON they would be Base64, which a caller of the untyped calls does not expect.</summary>
/// <param name="wasJson">Earlier builds stored JSON for this call, so a read decodes a Base64 string in quotes.</param>
internal sealed class RawBytes<T>(bool wasJson) : ILoomSerializer<T>
{
    private static readonly Type Kind = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);

    /// <summary>Null: the type holds no bytes.</summary>
    public static readonly RawBytes<T>? Exact =
        Kind == typeof(byte[])
        || Kind == typeof(ReadOnlyMemory<byte>)
        || Kind == typeof(Memory<byte>)
        || Kind == typeof(ArraySegment<byte>)
            ? new(wasJson: false)
            : null;

    /// <inheritdoc cref="Exact"/>
    public static readonly RawBytes<T>? OrBase64 =
        Exact is null || Kind == typeof(ArraySegment<byte>) ? Exact : new(wasJson: true);

    public byte[] Serialize(T value)
    {
        ReadOnlySpan<byte> bytes = value switch
        {
            ReadOnlyMemory<byte> memory => memory.Span,
            Memory<byte> memory => memory.Span,
            ArraySegment<byte> segment => segment,
            _ => (byte[])(object)value!,
        };
        return IsJson(bytes)
            ? throw new NotSupportedException(
                "These bytes are a Base64 string in quotes, which this call would read back decoded. Nothing was applied. Pass a byte[] or a ReadOnlyMemory<byte>, without a JsonTypeInfo."
            )
            : bytes.ToArray();
    }

    public T Deserialize(ReadOnlyMemory<byte> bytes)
    {
        byte[] copy = IsJson(bytes.Span)
            ? Convert.FromBase64String(Encoding.ASCII.GetString(bytes.Span[1..^1]))
            : bytes.ToArray();
        return Kind == typeof(ReadOnlyMemory<byte>) ? (T)(object)new ReadOnlyMemory<byte>(copy)
            : Kind == typeof(Memory<byte>) ? (T)(object)new Memory<byte>(copy)
            : Kind == typeof(ArraySegment<byte>) ? (T)(object)new ArraySegment<byte>(copy)
            : (T)(object)copy;
    }

    private bool IsJson(ReadOnlySpan<byte> bytes) =>
        wasJson
        && bytes is [(byte)'"', .. var digits, (byte)'"']
        && Base64.IsValid(digits, out int length)
        && digits.Length == Base64.GetMaxEncodedToUtf8Length(length);
}
