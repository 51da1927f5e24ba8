namespace Loom;

/// <summary>
/// Turns values into bytes and back. <see cref="LoomSerializer"/> has those for JSON and MessagePack. An implementation
/// must be safe from any thread. Before a map stores a value, it reads the bytes back and compares all fields. If one
/// differs that is not marked with <c>[JsonIgnore]</c>, the write throws <see cref="NotSupportedException"/>.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
public interface ILoomSerializer<T>
{
    /// <summary>
    /// Returns the bytes of a value, which is never null. The returned array must not be changed afterwards.
    /// </summary>
    byte[] Serialize(T value);

    /// <summary>
    /// Returns the value that these bytes hold, or throws if they hold no such value. The bytes are valid only during
    /// the call.
    /// </summary>
    T Deserialize(ReadOnlyMemory<byte> bytes);
}
