namespace Loom.Store.Records;

/// <summary>Bytes stay bytes. As JSON they would be Base64, which a caller of the untyped calls does not expect.</summary>
internal sealed class RawBytes<T> : ILoomSerializer<T>, ITestsItself
{
    private static readonly Type Kind = Nullable.GetUnderlyingType(typeof(T)) ?? typeof(T);

    /// <summary>Null: the type holds no bytes.</summary>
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
        return Kind == typeof(ReadOnlyMemory<byte>) ? (T)(object)new ReadOnlyMemory<byte>(copy)
            : Kind == typeof(Memory<byte>) ? (T)(object)new Memory<byte>(copy)
            : Kind == typeof(ArraySegment<byte>) ? (T)(object)new ArraySegment<byte>(copy)
            : (T)(object)copy;
    }
}
