namespace Loom;

/// <summary>
/// Turns values into bytes and back. <see cref="LoomSerializer"/> has those for JSON and MessagePack. An
/// implementation must be safe from any thread. Before a map stores a value, it reads the bytes back and compares all
/// fields. If one differs that is not marked with <c>[JsonIgnore]</c>, the write throws <see cref="NotSupportedException"/>.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
public interface ILoomSerializer<T>
{
    /// <summary>The bytes of a value that is not null. They must not change afterwards.</summary>
    byte[] Serialize(T value);

    /// <summary>The value of these bytes. They are valid only during the call. Throws if they are no such value.</summary>
    T Deserialize(ReadOnlyMemory<byte> bytes);
}
