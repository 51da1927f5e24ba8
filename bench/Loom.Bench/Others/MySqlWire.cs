using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;

namespace Loom.Bench.Others;

/// <summary>
/// The few packets of the MySQL protocol that a load of puts needs. Each begins with three bytes of length and a
/// sequence number.
/// </summary>
internal static class MySqlWire
{
    private const int HeaderSize = 4;
    private const byte QueryCommand = 0x03;
    private const byte PrepareCommand = 0x16;
    private const byte ExecuteCommand = 0x17;
    private const byte Ok = 0x00;
    private const byte EndOfList = 0xFE;
    private const byte Error = 0xFF;

    /// <summary>Logs in as root, who has no password.</summary>
    public static void LogIn(Socket socket)
    {
        const int Protocol41 = 0x0200;
        const int SecureConnection = 0x8000;
        const byte Binary = 63;
        Receive(socket);
        byte[] abilities = [.. Int(Protocol41 | SecureConnection), .. Int(1 << 24), Binary, .. new byte[23]];
        socket.Send(Packet([.. abilities, .. "root\0"u8, 0], sequence: 1));
        Receive(socket);
    }

    /// <summary>Runs a statement; true if it gave a row.</summary>
    public static bool Query(Socket socket, string statement)
    {
        socket.Send(Packet([QueryCommand, .. Encoding.ASCII.GetBytes(statement)]));
        if (Receive(socket)[0] == Ok)
        {
            return false;
        }

        // The columns come before the rows.
        SkipList(socket);
        return SkipList(socket) > 0;
    }

    /// <summary>Prepares a statement that has parameters and gives no rows.</summary>
    public static void Prepare(Socket socket, string statement)
    {
        socket.Send(Packet([PrepareCommand, .. Encoding.ASCII.GetBytes(statement)]));
        Receive(socket);
        SkipList(socket);
    }

    /// <summary>Runs the prepared statement with two parameters.</summary>
    public static byte[] Execute(byte[] first, byte[] second)
    {
        // Only MariaDB knows this id. With it, the same bytes serve all connections.
        const int LastPrepared = -1;
        const byte Blob = 0xFC;

        // No cursor, one run, no parameter is null, and the types follow.
        byte[] how = [0, .. Int(1), 0, 1, Blob, 0, Blob, 0];
        return Packet([ExecuteCommand, .. Int(LastPrepared), .. how, .. Sized(first), .. Sized(second)]);
    }

    public static bool IsWhole(ReadOnlySpan<byte> response) =>
        response.Length >= HeaderSize && response.Length >= HeaderSize + LengthOf(response);

    /// <summary>The text of an error follows its mark and two bytes of code.</summary>
    public static string? ErrorOf(ReadOnlySpan<byte> response) =>
        response[HeaderSize] == Error ? Encoding.Latin1.GetString(response[(HeaderSize + 3)..]) : null;

    /// <summary>The body of one packet; throws if it is an error.</summary>
    private static byte[] Receive(Socket socket)
    {
        using NetworkStream stream = new(socket);
        byte[] header = new byte[HeaderSize];
        stream.ReadExactly(header);
        byte[] body = new byte[LengthOf(header)];
        stream.ReadExactly(body);
        return ErrorOf([.. header, .. body]) is { } error ? throw new IOException(error) : body;
    }

    /// <summary>The number of packets before the end of a list.</summary>
    private static int SkipList(Socket socket)
    {
        int count = 0;
        while (Receive(socket)[0] != EndOfList)
        {
            count++;
        }

        return count;
    }

    private static int LengthOf(ReadOnlySpan<byte> packet) => BinaryPrimitives.ReadInt32LittleEndian(packet) & 0xFFFFFF;

    private static byte[] Packet(byte[] body, byte sequence = 0) => [.. Int(body.Length)[..3], sequence, .. body];

    /// <summary>0xFD says that three bytes of length follow.</summary>
    private static byte[] Sized(byte[] bytes) => [0xFD, .. Int(bytes.Length)[..3], .. bytes];

    private static byte[] Int(int number)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, number);
        return bytes;
    }
}
