namespace Loom.Core.Records;

/// <summary>
/// The serializer for byte arrays and buffers, which stores them as they are. As JSON they would be Base64, which a
/// caller of the untyped methods does not expect.
/// </summary>
internal sealed class RawBytes<T> : ILoomSerializer<T>, ITestsItself
{
    private static readonly Type Kind = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);

    /// <summary>The serializer, or null if <typeparamref name="T"/> is not a type of bytes.</summary>
    public static readonly RawBytes<T>? Instance =
        Kind == typeof(byte[])
        || Kind == typeof(ReadOnlyMemory<byte>)
        || Kind == typeof(Memory<byte>)
        || Kind == typeof(ArraySegment<byte>)
            ? new()
            : null;

    public byte[] Serialize(T value)
    {
        ReadOnlySpan<byte> bytes = value switch
        {
            ReadOnlyMemory<byte> memory => memory.Span,
            Memory<byte> memory => memory.Span,
            ArraySegment<byte> segment => segment,
            _ => (byte[])(object)value!,
        };
        return bytes.ToArray();
    }

    public T Deserialize(ReadOnlyMemory<byte> bytes)
    {
        byte[] copy = bytes.ToArray();
        if (Kind == typeof(ReadOnlyMemory<byte>))
        {
            return (T)(object)new ReadOnlyMemory<byte>(copy);
        }

        if (Kind == typeof(Memory<byte>))
        {
            return (T)(object)new Memory<byte>(copy);
        }

        if (Kind == typeof(ArraySegment<byte>))
        {
            return (T)(object)new ArraySegment<byte>(copy);
        }

        return (T)(object)copy;
    }
}
