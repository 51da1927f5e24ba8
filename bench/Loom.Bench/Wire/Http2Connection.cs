using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Loom.Bench.Wire;

/// <summary>
/// The client's end of an HTTP/2 connection, for one thread and as little work as can be: calls gather until
/// <see cref="Flush"/> sends them in one write, and <see cref="Receive"/> takes what has come in one read.
/// </summary>
internal sealed class Http2Connection : IDisposable
{
    private const int FrameHeader = 9;
    private const int LargestFrame = 16_384;

    /// <summary>What a server may send before we tell it that we took it.</summary>
    private const int ReceiveWindow = 1 << 30;
    private const int DefaultWindow = 65_535;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly Socket socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
        ReceiveTimeout = (int)Timeout.TotalMilliseconds,
        SendTimeout = (int)Timeout.TotalMilliseconds,
    };
    private readonly Dictionary<int, Http2Stream> streams = [];

    /// <summary>What waits for a window; of the first, <see cref="begun"/> bytes have gone.</summary>
    private readonly Queue<(int Stream, byte[] Request, bool IsLast)> unsent = new();
    private int begun;
    private readonly HeaderDecoder decoder = new();
    private readonly HeaderEncoder encoder;
    private readonly byte[] input = new byte[1 << 18];
    private byte[] output = new byte[1 << 16];
    private int filled;
    private int gathered;
    private int nextId = 1;
    private int unreported;
    private long window = DefaultWindow;
    private int streamWindow = DefaultWindow;
    private int tableSize = 4096;
    private uint mostStreams = uint.MaxValue;
    private bool isReady;

    /// <exception cref="SocketException">Nobody listens there.</exception>
    public Http2Connection(string endpoint)
    {
        Uri uri = new(endpoint);
        try
        {
            socket.Connect(IPAddress.Parse(uri.Host), uri.Port);
            Append("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8);
            Span<byte> settings = stackalloc byte[6];
            BinaryPrimitives.WriteUInt16BigEndian(settings, (ushort)Setting.InitialWindow);
            BinaryPrimitives.WriteInt32BigEndian(settings[2..], ReceiveWindow);
            Write(FrameType.Settings, 0, 0, settings);
            WriteNumber(FrameType.WindowUpdate, 0, ReceiveWindow - DefaultWindow);
            Flush();
            while (!isReady)
            {
                Receive();
            }
        }
        catch
        {
            socket.Dispose();
            throw;
        }

        encoder = new HeaderEncoder(uri.Authority, tableSize);
    }

    /// <summary>A message that came on a stream.</summary>
    public Action<Http2Stream, ReadOnlySpan<byte>> OnMessage { get; set; } = (_, _) => { };

    /// <summary>A call ended: with no text if it went well, else with the status and what the server says.</summary>
    public Action<Http2Stream, string?> OnEnd { get; set; } = (_, _) => { };

    /// <summary>False once the server has closed it.</summary>
    public bool IsOpen => socket.Connected && !(HasInput && socket.Available == 0);

    /// <summary><see cref="Receive"/> would not wait.</summary>
    public bool HasInput => socket.Poll(0, SelectMode.SelectRead);

    /// <summary>Begins a call.</summary>
    /// <param name="stream">Takes the responses.</param>
    /// <param name="path">Service and method.</param>
    /// <param name="request">The first message with its gRPC prefix; unchanged until the response.</param>
    /// <param name="isLast">No further message follows.</param>
    public void Start(Http2Stream stream, string path, byte[] request, bool isLast)
    {
        if (streams.Count >= mostStreams)
        {
            throw new InvalidOperationException($"the server takes {mostStreams} calls at once on a connection");
        }

        stream.Reset();
        stream.Id = nextId;
        stream.Window = streamWindow;
        nextId += 2;
        streams.Add(stream.Id, stream);
        Write(FrameType.Headers, Flags.EndHeaders, stream.Id, encoder.Encode(path));
        Send(stream, request, isLast);
    }

    /// <summary>Sends a further message.</summary>
    public void Send(Http2Stream stream, byte[] request, bool isLast)
    {
        unsent.Enqueue((stream.Id, request, isLast));
        SendData();
    }

    public void Flush()
    {
        for (int sent = 0; sent < gathered; )
        {
            sent += socket.Send(output.AsSpan(sent, gathered - sent));
        }

        gathered = 0;
    }

    /// <summary>Waits for bytes, at most 20 s, and takes all whole frames among them.</summary>
    public void Receive()
    {
        int read = socket.Receive(input.AsSpan(filled));
        if (read == 0)
        {
            throw new IOException("the server closed the connection");
        }

        filled += read;
        int at = 0;
        while (filled - at >= FrameHeader)
        {
            ReadOnlySpan<byte> frame = input.AsSpan(at, filled - at);
            int length = (frame[0] << 16) | (frame[1] << 8) | frame[2];
            if (frame.Length < FrameHeader + length)
            {
                break;
            }

            int id = BinaryPrimitives.ReadInt32BigEndian(frame[5..]) & int.MaxValue;
            Take((FrameType)frame[3], (Flags)frame[4], id, frame.Slice(FrameHeader, length));
            at += FrameHeader + length;
        }

        input.AsSpan(at, filled - at).CopyTo(input);
        filled -= at;
    }

    public void Dispose() => socket.Dispose();

    private void Take(FrameType type, Flags flags, int id, ReadOnlySpan<byte> payload)
    {
        switch (type)
        {
            case FrameType.Data:
                TakeData(id, flags, payload);
                break;
            case FrameType.Headers:
                TakeHeaders(id, flags, payload);
                break;
            case FrameType.Reset:
                End(id, "reset by the server");
                break;
            case FrameType.Settings when !flags.HasFlag(Flags.Acknowledge):
                TakeSettings(payload);
                break;
            case FrameType.Ping when !flags.HasFlag(Flags.Acknowledge):
                Write(FrameType.Ping, Flags.Acknowledge, 0, payload);
                break;
            case FrameType.GoAway:
                throw new IOException("the server ends the connection");
            case FrameType.WindowUpdate:
                int more = BinaryPrimitives.ReadInt32BigEndian(payload);
                if (id == 0)
                {
                    window += more;
                }
                else if (streams.TryGetValue(id, out Http2Stream? stream))
                {
                    stream.Window += more;
                }

                SendData();
                break;
            case FrameType.Continuation or FrameType.PushPromise:
                throw new InvalidDataException($"{type} frames are not expected");
        }
    }

    private void TakeData(int id, Flags flags, ReadOnlySpan<byte> payload)
    {
        unreported += payload.Length;
        if (unreported >= ReceiveWindow / 2)
        {
            WriteNumber(FrameType.WindowUpdate, 0, unreported);
            unreported = 0;
        }

        if (!streams.TryGetValue(id, out Http2Stream? stream))
        {
            return;
        }

        stream.Unreported += payload.Length;
        if (stream.Unreported >= ReceiveWindow / 2)
        {
            WriteNumber(FrameType.WindowUpdate, id, stream.Unreported);
            stream.Unreported = 0;
        }

        stream.Append(Unpadded(payload, flags));
        stream.TakeMessages(OnMessage);
        if (flags.HasFlag(Flags.EndStream))
        {
            End(id, "ended without a status");
        }
    }

    private void TakeHeaders(int id, Flags flags, ReadOnlySpan<byte> payload)
    {
        if (!flags.HasFlag(Flags.EndHeaders))
        {
            throw new InvalidDataException("headers in several frames are not expected");
        }

        payload = Unpadded(payload, flags);
        decoder.Read(flags.HasFlag(Flags.Priority) ? payload[5..] : payload);
        if (flags.HasFlag(Flags.EndStream))
        {
            End(id, decoder.GrpcStatus == "0" ? null : $"status {decoder.GrpcStatus}: {decoder.GrpcMessage}");
        }
    }

    private static ReadOnlySpan<byte> Unpadded(ReadOnlySpan<byte> payload, Flags flags) =>
        flags.HasFlag(Flags.Padded) ? payload[1..^payload[0]] : payload;

    private void End(int id, string? error)
    {
        if (streams.Remove(id, out Http2Stream? stream))
        {
            OnEnd(stream, error);
        }
    }

    private void TakeSettings(ReadOnlySpan<byte> payload)
    {
        for (; payload.Length >= 6; payload = payload[6..])
        {
            uint value = BinaryPrimitives.ReadUInt32BigEndian(payload[2..]);
            switch ((Setting)BinaryPrimitives.ReadUInt16BigEndian(payload))
            {
                case Setting.TableSize:
                    tableSize = (int)Math.Min(value, int.MaxValue);
                    break;
                case Setting.MostStreams:
                    mostStreams = value;
                    break;
                case Setting.InitialWindow:
                    foreach (Http2Stream stream in streams.Values)
                    {
                        stream.Window += (int)value - streamWindow;
                    }

                    streamWindow = (int)value;
                    break;
            }
        }

        Write(FrameType.Settings, Flags.Acknowledge, 0, []);
        isReady = true;
        SendData();
    }

    /// <summary>
    /// As much as the windows permit. A stream that has no room holds up those behind it: with requests below 64 KiB
    /// that does not happen.
    /// </summary>
    private void SendData()
    {
        while (unsent.TryPeek(out (int Stream, byte[] Request, bool IsLast) next))
        {
            int rest = next.Request.Length - begun;
            if (streams.TryGetValue(next.Stream, out Http2Stream? stream))
            {
                int now = (int)Math.Min(Math.Min(rest, LargestFrame), Math.Min(window, stream.Window));
                if (now <= 0 && rest > 0)
                {
                    return;
                }

                Flags flags = next.IsLast && now == rest ? Flags.EndStream : 0;
                Write(FrameType.Data, flags, next.Stream, next.Request.AsSpan(begun, now));
                stream.Window -= now;
                window -= now;
                begun += now;
                rest -= now;
            }

            // Of a stream that ended early, the rest is not sent.
            if (rest == 0 || stream is null)
            {
                unsent.Dequeue();
                begun = 0;
            }
        }
    }

    private void WriteNumber(FrameType type, int id, int number)
    {
        Span<byte> payload = stackalloc byte[4];
        BinaryPrimitives.WriteInt32BigEndian(payload, number);
        Write(type, 0, id, payload);
    }

    private void Write(FrameType type, Flags flags, int id, ReadOnlySpan<byte> payload)
    {
        Span<byte> header =
        [
            (byte)(payload.Length >> 16),
            (byte)(payload.Length >> 8),
            (byte)payload.Length,
            (byte)type,
            (byte)flags,
            0,
            0,
            0,
            0,
        ];
        BinaryPrimitives.WriteInt32BigEndian(header[5..], id);
        Append(header);
        Append(payload);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (output.Length - gathered < bytes.Length)
        {
            Array.Resize(ref output, Math.Max(2 * output.Length, gathered + bytes.Length));
        }

        bytes.CopyTo(output.AsSpan(gathered));
        gathered += bytes.Length;
    }

    private enum FrameType : byte
    {
        Data = 0,
        Headers = 1,
        Reset = 3,
        Settings = 4,
        PushPromise = 5,
        Ping = 6,
        GoAway = 7,
        WindowUpdate = 8,
        Continuation = 9,
    }

    [Flags]
    private enum Flags : byte
    {
        EndStream = 1,
        Acknowledge = EndStream,
        EndHeaders = 4,
        Padded = 8,
        Priority = 32,
    }

    private enum Setting : ushort
    {
        TableSize = 1,
        MostStreams = 3,
        InitialWindow = 4,
    }
}
