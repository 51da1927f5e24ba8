namespace Loom;

/// <summary>
/// Turns values into bytes and back. <see cref="LoomSerializer"/> has those for JSON and MessagePack. An
/// implementation must be safe from any thread.
/// </summary>
/// <typeparam name="T">The type of the values.</typeparam>
public interface ILoomSerializer<T>
{
    /// <summary>The bytes of a value that is not null. They must not change afterwards.</summary>
    byte[] Serialize(T value);

    /// <summary>The value of these bytes. They are valid only during the call. Throws if they are no such value.</summary>
    T Deserialize(ReadOnlyMemory<byte> bytes);
}
