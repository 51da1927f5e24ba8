using System.Buffers.Binary;

namespace Loom.Raft.Transport;

/// <summary>
/// Performs the handshake at the start of a connection. The dialling side sends the magic bytes and a Hello frame, and
/// the other side responds with a HelloResponse frame.
/// </summary>
/// <remarks>
/// Nothing else is read from a connection before its hello is accepted, and no step waits beyond the deadline. So a
/// port scan or a health check costs only one thread for that long (rule N2).
/// </remarks>
internal static class ChannelHandshake
{
    public static ReadOnlySpan<byte> Magic => "LOOMPEER"u8;

    /// <summary>Sends this side's hello, and returns the response. The dialling side calls it.</summary>
    public static HelloResponse SendHello(ChannelWire wire, PeerHello hello, long deadline, Func<long> now)
    {
        WireWriter writer = new();
        writer.Bytes(Magic);
        int start = writer.Length;
        writer.Reserve(Frame.HeaderSize);
        hello.Encode(writer);
        SealAndSend(wire, writer, start, FrameKind.Hello, hello.Speaks);
        (byte[] body, ProtocolRange speaks) = ReadFrame(wire, FrameKind.HelloResponse, deadline, now);
        WireReader reader = new(body);
        HelloVerdict verdict = (HelloVerdict)reader.Byte();
        string reason = reader.Text();
        PeerHello self = PeerHello.Decode(ref reader);
        reader.End();
        return new HelloResponse(verdict, reason, Received(self, speaks));
    }

    /// <summary>Reads the caller's hello. The accepting side calls it first, and then <see cref="Respond"/>.</summary>
    public static PeerHello Receive(ChannelWire wire, long deadline, Func<long> now)
    {
        byte[] magic = ReadExactly(wire, Magic.Length, deadline, now);
        if (!Magic.SequenceEqual(magic))
        {
            throw new WireException("not a Loom peer");
        }
        (byte[] body, ProtocolRange speaks) = ReadFrame(wire, FrameKind.Hello, deadline, now);
        WireReader reader = new(body);
        PeerHello hello = PeerHello.Decode(ref reader);
        reader.End();
        return Received(hello, speaks);
    }

    /// <summary>Sends the accepting side's response to a hello.</summary>
    public static void Respond(ChannelWire wire, HelloResponse response)
    {
        WireWriter writer = new();
        writer.Reserve(Frame.HeaderSize);
        writer.Byte((byte)response.Verdict);
        writer.Text(response.Reason);
        response.Self.Encode(writer);
        SealAndSend(wire, writer, 0, FrameKind.HelloResponse, response.Self.Speaks);
    }

    private static PeerHello Received(PeerHello hello, ProtocolRange claimed) =>
        hello with
        {
            Speaks = PeerBuild.Usable(claimed, hello.Build),
        };

    private static void SealAndSend(
        ChannelWire wire,
        WireWriter writer,
        int frameStart,
        FrameKind kind,
        ProtocolRange speaks
    )
    {
        if (writer.Length - frameStart - Frame.HeaderSize > Frame.MaxBody)
        {
            throw new WireException("the list of members is too long for a hello");
        }
        Frame.Seal(writer.Patch(frameStart), kind, speaks);
        wire.Send(writer.Written);
    }

    private static (byte[] Body, ProtocolRange Speaks) ReadFrame(
        ChannelWire wire,
        FrameKind expected,
        long deadline,
        Func<long> now
    )
    {
        // Read only four bytes first, because a TLS alert is shorter than a frame's header. Read as a length, its start
        // exceeds that of any frame.
        byte[] start = ReadExactly(wire, sizeof(uint), deadline, now);
        if (BinaryPrimitives.ReadUInt32LittleEndian(start) > Frame.MaxBody && PeerTls.IsRecord(start))
        {
            throw new PeerTlsException(
                "it speaks TLS, and its URL here is http://: write https:// on every member, and give this one a certificate (--peer-cert-file and --peer-key-file, LoomOptions.PeerTls)"
            );
        }
        if (start.AsSpan().SequenceEqual("HTTP"u8))
        {
            throw new WireException("it speaks HTTP, as a client port does. Name the peer port, by default 2380");
        }
        byte[] header = [.. start, .. ReadExactly(wire, Frame.HeaderSize - sizeof(uint), deadline, now)];
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(header);
        if (length > Frame.MaxBody)
        {
            throw new WireException($"a hello of {length} bytes");
        }
        byte[] frame = [.. header, .. ReadExactly(wire, (int)length, deadline, now)];
        if (!Frame.TryRead(frame, out FrameKind kind, out ReadOnlySpan<byte> body) || kind != expected)
        {
            throw new WireException($"{kind} where {expected} belongs");
        }
        ProtocolRange speaks = new(frame[10], frame[11]);
        return ProtocolRange.Own.With(speaks) > 0
            ? (body.ToArray(), speaks)
            : throw new WireException(
                $"it speaks {speaks} of the protocol between members, and this member {ProtocolRange.Own}: run versions of Loom that have one in common"
            );
    }

    private static byte[] ReadExactly(ChannelWire wire, int count, long deadline, Func<long> now)
    {
        byte[] bytes = new byte[count];
        int filled = 0;
        while (filled < count)
        {
            // The deadline is for the whole handshake, so that a caller cannot keep it alive with one byte a second.
            long left = deadline - now();
            if (left <= 0)
            {
                throw new WireException("the handshake took too long");
            }
            wire.Socket.ReceiveTimeout = (int)Math.Max(1, left / 1_000_000);
            int read = wire.Receive(bytes.AsSpan(filled));
            if (read == 0)
            {
                throw new WireException("closed during the handshake");
            }
            filled += read;
        }
        return bytes;
    }
}
