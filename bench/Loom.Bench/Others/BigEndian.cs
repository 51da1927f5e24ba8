using System.Buffers.Binary;

namespace Loom.Bench.Others;

/// <summary>Numbers as PostgreSQL and ZooKeeper send them.</summary>
internal static class BigEndian
{
    public static byte[] Int(int number)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }

    public static byte[] Short(short number) => Int(number)[2..];
}
