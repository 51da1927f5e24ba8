using System.Buffers;

namespace Loom;

/// <summary>A store whose data is in this process, so it also reads without waiting: a member or an observer.</summary>
public interface ILoomLocalStore : ILoomStore
{
    /// <summary>Reads this replica, now. Synchronous; a cold record costs a disk read.</summary>
    KeyValue? Get(ReadOnlyMemory<byte> key);

    /// <summary>Reads as <see cref="Get"/> does, and copies the value into the caller's buffer.</summary>
    /// <remarks>
    /// It allocates nothing if the record is in memory, and key and value together have at most 16,000 bytes. The store of
    /// a user (<see cref="ILoomStore.As"/>) allocates as <see cref="Get"/> does.
    /// </remarks>
    /// <param name="key">The key.</param>
    /// <param name="value">The value is appended here. Nothing is written if the key is missing or the read fails.</param>
    /// <param name="modRevision">The revision that wrote the value; 0 if the key is missing.</param>
    /// <returns>Whether the key exists.</returns>
    bool TryGet(ReadOnlyMemory<byte> key, IBufferWriter<byte> value, out Revision modRevision);

    /// <summary>Range over this replica's applied state, now.</summary>
    RangeResult Range(RangeQuery query);
}
