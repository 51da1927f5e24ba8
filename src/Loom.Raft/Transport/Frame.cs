using System.Buffers.Binary;
using Loom.Platform;

namespace Loom.Raft.Transport;

/// <summary>
/// The kinds of traffic between members. Each has its own TCP connection, so that a snapshot cannot delay a heartbeat
/// (rule N2). The values are sent on the wire, so never renumber them.
/// </summary>
internal enum ChannelKind : byte
{
    /// <summary>Carries votes, heartbeats and appends.</summary>
    Control = 1,

    /// <summary>Carries proposals to the leader, and their receipts.</summary>
    Forward = 2,

    /// <summary>Carries a snapshot.</summary>
    Bulk = 3,

    /// <summary>
    /// Carries requests between members. It is connected only while there are requests, and is used like a bulk
    /// channel.
    /// </summary>
    Rpc = 4,

    /// <summary>
    /// Connects an observer to the member that feeds it. The observer dials it, and both sides send on it.
    /// </summary>
    Observer = 5,

    /// <summary>Carries one request of an observer, which dials it for that purpose.</summary>
    ObserverRpc = 6,

    /// <summary>Only asks to which cluster a member belongs. It ends with the handshake, and changes nothing.</summary>
    Inquiry = 7,
}

/// <summary>
/// Says what the body of a <see cref="Frame"/>, the unit in which bytes are sent on a connection, holds. The values are
/// sent on the wire, so never renumber them.
/// </summary>
internal enum FrameKind : byte
{
    /// <summary>One consensus message (MessageCodec).</summary>
    Message = 1,

    /// <summary>One message of the forward channel (ForwardCodec).</summary>
    Forward = 2,

    /// <summary>
    /// The first chunk of a body that is too long for one frame: the total length (u32), the inner kind (u8), and the
    /// first bytes.
    /// </summary>
    ChunkFirst = 3,

    /// <summary>
    /// A further piece of a message that is too long for one frame. The message is complete when its total length has
    /// arrived.
    /// </summary>
    ChunkNext = 4,

    /// <summary>
    /// A ping, with the sender's clock (i64). The receiver returns that value in a Pong, on its own sending connection.
    /// </summary>
    Ping = 5,

    /// <summary>
    /// The response to a Ping, with the responder's clocks (<see cref="Transport.Pong"/>). The age of the echoed value
    /// is the round-trip time.
    /// </summary>
    Pong = 6,

    Hello = 7,
    HelloResponse = 8,

    // These kinds belong to the bulk channel (Snapshots/TransferCodec).
    SnapshotRequest = 9,
    SnapshotRefusal = 10,
    SnapshotOffer = 11,
    SnapshotChunk = 12,
    SnapshotEnd = 13,
    SnapshotDone = 14,

    // These kinds belong to the channel for requests (RpcRequest, RpcResponse).
    RpcRequest = 15,
    RpcResponse = 16,

    // These kinds belong to an observer's channel (Observers/FeedCodec).
    Subscribe = 17,
    Feed = 18,
    ReadRequest = 19,
    ReadResponse = 20,
    NewHistory = 21,
    AppliedRequest = 22,
    AppliedReport = 23,
}

/// <summary>
/// Writes and checks frames, the unit in which all channels send their bytes. All integers are little-endian:
/// <code>
///  0        4        8      9      10       12
///  +--------+--------+------+------+--------+---------- length bytes --+
///  | length | crc32c | ver  | kind | extra  | body                     |
///  +--------+--------+------+------+--------+--------------------------+
/// </code>
/// </summary>
/// <remarks>
/// The extra bytes are zero, except in a hello and its response (<see cref="ProtocolRange"/>). The checksum covers
/// bytes 8 to 11 and the body, and is seeded with the length. A body has at most <see cref="MaxBody"/> bytes. Longer
/// messages travel in chunks, so that a heartbeat never waits behind more than one frame (rule P5).
/// </remarks>
internal static class Frame
{
    public const int HeaderSize = 12;
    public const byte Version = 1;

    /// <summary>
    /// The size of the header in a first chunk, which holds the total length and the kind of the message.
    /// </summary>
    public const int ChunkHeaderSize = 5;

    /// <summary>
    /// The max bytes in the body of one frame on a connection. A longer message is split into chunks, whose headers
    /// count too.
    /// </summary>
    public const int MaxBody = 64 * 1024;

    /// <summary>
    /// Writes the header of a frame whose body is already in place after the first <see cref="HeaderSize"/> bytes.
    /// </summary>
    public static void Seal(Span<byte> frame, FrameKind kind, ProtocolRange speaks = default)
    {
        int length = frame.Length - HeaderSize;
        BinaryPrimitives.WriteInt32LittleEndian(frame, length);
        frame[8] = Version;
        frame[9] = (byte)kind;
        frame[10] = (byte)speaks.Least;
        frame[11] = (byte)speaks.Newest;
        BinaryPrimitives.WriteUInt32LittleEndian(frame[4..], Checksum(length, frame[8..]));
    }

    /// <summary>
    /// Reads one frame from the start of <paramref name="bytes"/>, or returns false if more bytes are needed. The
    /// length is checked first, so the caller never buffers for an oversized frame.
    /// </summary>
    /// <exception cref="WireException">The bytes are not a valid frame.</exception>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out FrameKind kind, out ReadOnlySpan<byte> body)
    {
        kind = default;
        body = default;
        if (bytes.Length < HeaderSize)
        {
            return false;
        }
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(bytes);
        if (length > MaxBody)
        {
            throw new WireException($"a frame of {length} bytes, at most {MaxBody} are allowed");
        }
        if (bytes[8] != Version)
        {
            throw new WireException($"frame version {bytes[8]}, this version speaks {Version}");
        }
        if (bytes.Length < HeaderSize + (int)length)
        {
            return false;
        }
        ReadOnlySpan<byte> covered = bytes.Slice(8, HeaderSize - 8 + (int)length);
        if (BinaryPrimitives.ReadUInt32LittleEndian(bytes[4..]) != Checksum((int)length, covered))
        {
            throw new WireException("a frame's checksum is wrong");
        }
        kind = (FrameKind)bytes[9];
        body = covered[(HeaderSize - 8)..];
        return true;
    }

    private static uint Checksum(int length, ReadOnlySpan<byte> covered) =>
        ~Crc32C.Append(Crc32C.Append(Crc32C.Start, length), covered);
}
