using System.Buffers.Binary;
using System.Security.Cryptography;
using Loom.Raft;

namespace LoomSamples;

/// <summary>
/// A state on its way to another member. The header is a version and the SHA-256 of the state. A cursor is an offset.
/// </summary>
/// <param name="at">Where in the log the state stands.</param>
/// <param name="state">Lazy, so that the thread of the transfer serializes it, and not the one that applies.</param>
internal sealed class Snapshot(StatePosition at, Lazy<byte[]> state) : IStateSnapshot
{
    public const byte Version = 1;

    public StatePosition At => at;

    public ReadOnlyMemory<byte> Header => HeaderOf(state.Value);

    public long EstimatedBytes => state.Value.Length;

    public static byte[] HeaderOf(byte[] state) => [Version, .. SHA256.HashData(state)];

    public StateChunk? Read(ReadOnlyMemory<byte> after, int maxBytes)
    {
        int start = after.IsEmpty ? 0 : BinaryPrimitives.ReadInt32LittleEndian(after.Span);
        int length = Math.Min(maxBytes, state.Value.Length - start);
        byte[] cursor = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32LittleEndian(cursor, start + length);
        return length > 0 ? new StateChunk(cursor, state.Value.AsMemory(start, length)) : null;
    }

    public void Dispose() { }
}
