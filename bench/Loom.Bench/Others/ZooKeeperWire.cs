using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using static Loom.Bench.Others.BigEndian;

namespace Loom.Bench.Others;

/// <summary>The few ZooKeeper messages that a load of puts needs. Each begins with its length.</summary>
internal static class ZooKeeperWire
{
    private const int CreateCall = 1;
    private const int SetDataCall = 5;
    private const int AnyVersion = -1;
    private const int AllPermissions = 31;

    /// <summary>A response begins with its length, the number of the call and the number of the transaction.</summary>
    private const int ErrorAt = 4 + 4 + 8;

    /// <summary>A new session has zero as its protocol version, last transaction, id and password.</summary>
    public static void OpenSession(Socket socket, int timeoutMilliseconds)
    {
        socket.Send(Sized([.. new byte[4 + 8], .. Int(timeoutMilliseconds), .. new byte[8], .. Sized(new byte[16])]));
        Receive(socket);
    }

    /// <summary>A persistent node that everyone may write.</summary>
    public static byte[] Create(string key, byte[] value)
    {
        byte[] access = [.. Int(1), .. Int(AllPermissions), .. Sized("world"u8), .. Sized("anyone"u8)];
        return Call(CreateCall, key, [.. Sized(value), .. access, .. Int(0)]);
    }

    public static byte[] SetData(string key, byte[] value) =>
        Call(SetDataCall, key, [.. Sized(value), .. Int(AnyVersion)]);

    public static bool IsWhole(ReadOnlySpan<byte> response) =>
        response.Length >= 4 && response.Length >= 4 + BinaryPrimitives.ReadInt32BigEndian(response);

    public static string? ErrorOf(ReadOnlySpan<byte> response) =>
        BinaryPrimitives.ReadInt32BigEndian(response[ErrorAt..]) is int code and not 0
            ? $"ZooKeeper error {code}"
            : null;

    /// <summary>One response, with its length.</summary>
    public static byte[] Receive(Socket socket)
    {
        using NetworkStream stream = new(socket);
        byte[] length = new byte[4];
        stream.ReadExactly(length);
        byte[] body = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        stream.ReadExactly(body);
        return [.. length, .. body];
    }

    /// <summary>All calls have the number 1: the server only repeats it, and answers in order.</summary>
    private static byte[] Call(int type, string key, byte[] rest) =>
        Sized([.. Int(1), .. Int(type), .. Sized(Encoding.ASCII.GetBytes("/" + key)), .. rest]);

    private static byte[] Sized(ReadOnlySpan<byte> bytes) => [.. Int(bytes.Length), .. bytes];
}
