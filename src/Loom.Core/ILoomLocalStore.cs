using System.Buffers;

namespace Loom;

/// <summary>A store whose data is in this process, so it also reads without waiting: a member or an observer.</summary>
public interface ILoomLocalStore : ILoomStore
{
    /// <summary>
    /// Reads a key with its bytes from the replica in this process, without a network call. The replica may not have
    /// the newest writes of other processes yet. A record that is not in memory is read from disk, on the caller's
    /// thread.
    /// </summary>
    /// <returns>The key and its value, or null if the key does not exist.</returns>
    KeyValue? Get(ReadOnlyMemory<byte> key);

    /// <summary>Reads as <see cref="Get"/> does, and copies the value into the caller's buffer.</summary>
    /// <remarks>
    /// It allocates nothing if the record is in memory, and key and value together have at most 16,000 bytes. The store
    /// of a user (<see cref="ILoomStore.As"/>) allocates as <see cref="Get"/> does.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="value">The value is appended here. Nothing is written if the key is missing or the read
    /// fails.</param>
    /// <param name="modRevision">The revision that wrote the value; 0 if the key is missing.</param>
    /// <returns>Whether the key exists.</returns>
    bool TryGet(ReadOnlyMemory<byte> key, IBufferWriter<byte> value, out Revision modRevision);

    /// <summary>
    /// Reads the keys of a range from the replica in this process, without a network call. They may be stale.
    /// </summary>
    RangeResult Range(RangeQuery query);
}
