using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Loom.TestNodes;

/// <summary>
/// Requests as bytes on an h2c connection: .NET's client drops an authority that it finds wrong, so it cannot send one.
/// </summary>
internal sealed class RawHttp2 : IDisposable
{
    private const byte Data = 0,
        Headers = 1,
        ResetStream = 3,
        Settings = 4,
        GoAway = 7,
        WindowUpdate = 8;
    private const byte EndStream = 1,
        Acknowledgement = 1,
        EndHeaders = 4;
    private readonly TcpClient client = new() { NoDelay = true };
    private readonly CancellationTokenSource timeout = new(TimeSpan.FromSeconds(60));
    private int lastStream = -1;

    public static async Task<RawHttp2> ConnectAsync(string endpoint)
    {
        RawHttp2 raw = new();
        await raw.client.ConnectAsync(IPEndPoint.Parse(endpoint));
        await raw.Stream.WriteAsync("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8.ToArray());
        await raw.WriteFrameAsync(Settings, 0, 0, []);
        return raw;
    }

    /// <summary>
    /// Begins GET /version; gives the stream's number. The authority's name is one of HPACK's static table, or spelled
    /// out.
    /// </summary>
    public async Task<int> GetVersionAsync(string authority, bool spelledName = false)
    {
        byte[] name = spelledName ? [0, 10, .. ":authority"u8] : [1];
        byte[] value = Encoding.Latin1.GetBytes(authority);
        Assert.That(value, Has.Length.LessThan(127), "an HPACK length of one byte");
        byte[] path = [.. "/version"u8];

        // 0x82 is :method GET, 0x86 is :scheme http, 4 is the name :path.
        byte[] block = [0x82, 0x86, 4, (byte)path.Length, .. path, .. name, (byte)value.Length, .. value];
        await WriteFrameAsync(Headers, EndStream | EndHeaders, lastStream += 2, block);
        return lastStream;
    }

    /// <summary>
    /// Lets the server send so many bytes more on all streams together. Each stream has 65,535 of its own, and gets no
    /// more.
    /// </summary>
    public Task OpenWindowAsync(int bytes)
    {
        byte[] increment = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(increment, bytes);
        return WriteFrameAsync(WindowUpdate, 0, 0, increment);
    }

    /// <summary>A whole call of gRPC with one message; gives the stream's number.</summary>
    public async Task<int> CallAsync(string method, byte[] message, string authority = "x")
    {
        await OpenCallAsync(method, authority);
        byte[] frame = [0, 0, 0, 0, 0, .. message];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), message.Length);
        await WriteFrameAsync(Data, EndStream, lastStream, frame);
        return lastStream;
    }

    /// <summary>Reads, without opening a window, until a stream ends: "reset CODE" or "done".</summary>
    public async Task<string> EndOfAsync(int stream)
    {
        byte[] header = new byte[9];
        while (true)
        {
            await Stream.ReadExactlyAsync(header, timeout.Token);
            byte[] payload = new byte[(header[0] << 16) | (header[1] << 8) | header[2]];
            await Stream.ReadExactlyAsync(payload, timeout.Token);
            if (
                BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5)) == stream
                && (header[3] == ResetStream || (header[4] & EndStream) != 0)
            )
            {
                return header[3] == ResetStream ? $"reset {BinaryPrimitives.ReadInt32BigEndian(payload)}" : "done";
            }
        }
    }

    /// <summary>Sends all but the last byte of a request of this size; gives the stream's number.</summary>
    public async Task<int> LeaveUnfinishedAsync(string method, int bytes, string? token = null)
    {
        await OpenCallAsync(method, token: token);
        byte[] frame = new byte[5 + bytes - 1];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), bytes);
        foreach (byte[] piece in frame.Chunk(16 << 10))
        {
            await WriteFrameAsync(Data, 0, lastStream, piece);
        }

        return lastStream;
    }

    /// <summary>Waits until the server has read all that was sent before.</summary>
    public async Task SettleAsync() => await EndOfAsync(await CallAsync("/grpc.health.v1.Health/Check", []));

    /// <summary>Begins a call of gRPC that stays open.</summary>
    public Task OpenCallAsync(string method, string authority = "x", string? token = null)
    {
        byte[] login = token is null ? [] : [0, 5, .. "token"u8, (byte)token.Length, .. Encoding.ASCII.GetBytes(token)];

        // 0x83 is :method POST, 31 is the name content-type.
        byte[] path = Encoding.ASCII.GetBytes(method),
            type = [.. "application/grpc"u8];
        byte[] block =
        [
            0x83,
            0x86,
            4,
            (byte)path.Length,
            .. path,
            1,
            (byte)authority.Length,
            .. Encoding.Latin1.GetBytes(authority),
            0x0F,
            31 - 15,
            (byte)type.Length,
            .. type,
            .. login,
        ];
        return WriteFrameAsync(Headers, EndHeaders, lastStream += 2, block);
    }

    /// <summary>Sends no more, and reads until the server ends the connection.</summary>
    /// <exception cref="SocketException">The server resets it.</exception>
    public async Task CloseAsync()
    {
        client.Client.Shutdown(SocketShutdown.Send);
        byte[] rest = new byte[4096];
        while (await client.Client.ReceiveAsync(rest, timeout.Token) > 0) { }
    }

    /// <summary>What became of this many streams: "200", "refused" or "reset CODE".</summary>
    /// <exception cref="IOException">The server ended the connection ("goaway CODE").</exception>
    public async Task<Dictionary<int, string>> RespondsAsync(int count)
    {
        Dictionary<int, string> responses = new();
        byte[] header = new byte[9];
        while (responses.Count < count)
        {
            await Stream.ReadExactlyAsync(header, timeout.Token);
            byte[] payload = new byte[(header[0] << 16) | (header[1] << 8) | header[2]];
            await Stream.ReadExactlyAsync(payload, timeout.Token);
            int stream = BinaryPrimitives.ReadInt32BigEndian(header.AsSpan(5));
            switch (header[3])
            {
                case Settings when (header[4] & Acknowledgement) == 0:
                    await WriteFrameAsync(Settings, Acknowledgement, 0, []);
                    break;
                case Headers:
                    // HPACK has one byte for :status 200.
                    responses.Add(stream, payload[0] == 0x88 ? "200" : "refused");
                    break;
                case ResetStream:
                    responses.Add(stream, $"reset {BinaryPrimitives.ReadInt32BigEndian(payload)}");
                    break;
                case GoAway:
                    throw new IOException($"goaway {BinaryPrimitives.ReadInt32BigEndian(payload.AsSpan(4))}");
                case Data:
                default:
                    break;
            }
        }

        return responses;
    }

    public void Dispose()
    {
        client.Dispose();
        timeout.Dispose();
    }

    private NetworkStream Stream => client.GetStream();

    private Task WriteFrameAsync(byte type, byte flags, int stream, byte[] payload)
    {
        byte[] frame =
        [
            (byte)(payload.Length >> 16),
            (byte)(payload.Length >> 8),
            (byte)payload.Length,
            type,
            flags,
            0,
            0,
            0,
            0,
            .. payload,
        ];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(5), stream);
        return Stream.WriteAsync(frame, timeout.Token).AsTask();
    }
}
