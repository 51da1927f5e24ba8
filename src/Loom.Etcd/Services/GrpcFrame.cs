using System.Buffers;
using System.Buffers.Binary;
using Google.Protobuf;

namespace Loom.Etcd.Services;

/// <summary>
/// Writes a message in gRPC's framing: a byte that says "not compressed", the size in four bytes, and the message.
/// </summary>
internal static class GrpcFrame
{
    public const int HeaderBytes = 1 + sizeof(int);

    public static void Write(IBufferWriter<byte> body, IMessage message, int size)
    {
        Span<byte> header = body.GetSpan(HeaderBytes);
        header[0] = 0;
        BinaryPrimitives.WriteInt32BigEndian(header[1..], size);
        body.Advance(HeaderBytes);
        message.WriteTo(body);
    }
}
