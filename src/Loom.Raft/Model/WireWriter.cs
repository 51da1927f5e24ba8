using System.Buffers.Binary;
using System.Text;

namespace Loom.Raft;

/// <summary>
/// A growing buffer of little-endian fields. Kept and reused by its owner, whose message limit is its limit.
/// </summary>
/// <param name="capacity">The first size of the buffer.</param>
/// <param name="keptBytes"><see cref="Clear"/> drops a buffer that has grown beyond this.</param>
internal sealed class WireWriter(int capacity = 4096, int keptBytes = 1024 * 1024)
{
    private byte[] buffer = new byte[capacity];

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Written => buffer.AsSpan(0, Length);

    /// <summary>As <see cref="Written"/>, for a caller that keeps it.</summary>
    public ReadOnlyMemory<byte> Memory => buffer.AsMemory(0, Length);

    /// <summary>The written bytes for patching: headers are filled in after their bodies.</summary>
    public Span<byte> Patch(int from) => buffer.AsSpan(from, Length - from);

    public void Clear()
    {
        Length = 0;
        // One large entry must not pin its size for the life of the connection.
        if (buffer.Length > keptBytes)
        {
            buffer = new byte[64 * 1024];
        }
    }

    /// <summary>The next bytes to fill in. An earlier span must not be written any more: the buffer may have moved.</summary>
    public Span<byte> Reserve(int bytes)
    {
        if (buffer.Length - Length < bytes)
        {
            Array.Resize(
                ref buffer,
                Math.Max((int)Math.Min(2L * buffer.Length, Array.MaxLength), checked(Length + bytes))
            );
        }
        Span<byte> span = buffer.AsSpan(Length, bytes);
        Length += bytes;
        return span;
    }

    public void Byte(byte value) => Reserve(1)[0] = value;

    public void Bool(bool value) => Byte(value ? (byte)1 : (byte)0);

    public void UInt16(int value) => BinaryPrimitives.WriteUInt16LittleEndian(Reserve(2), checked((ushort)value));

    public void Int32(int value) => BinaryPrimitives.WriteInt32LittleEndian(Reserve(4), value);

    public void UInt32(uint value) => BinaryPrimitives.WriteUInt32LittleEndian(Reserve(4), value);

    public void Int64(long value) => BinaryPrimitives.WriteInt64LittleEndian(Reserve(8), value);

    public void UInt64(ulong value) => BinaryPrimitives.WriteUInt64LittleEndian(Reserve(8), value);

    public void Bytes(ReadOnlySpan<byte> value) => value.CopyTo(Reserve(value.Length));

    /// <summary>Length u32, then the bytes.</summary>
    public void Blob(ReadOnlySpan<byte> value)
    {
        UInt32((uint)value.Length);
        Bytes(value);
    }

    /// <summary>With a length of two bytes.</summary>
    public void ShortBlob(ReadOnlySpan<byte> value)
    {
        UInt16(value.Length);
        Bytes(value);
    }

    /// <summary>UTF-8 with its length.</summary>
    public void Text(string value) => Blob(Encoding.UTF8.GetBytes(value));

    /// <summary>UTF-8 with a length of two bytes.</summary>
    public void ShortText(string value) => ShortBlob(Encoding.UTF8.GetBytes(value));

    public void Texts(IReadOnlyList<string> values) => List(values, static (writer, value) => writer.Text(value));

    /// <summary>Count u32, then the items.</summary>
    public void List<T>(IReadOnlyList<T> items, Action<WireWriter, T> write)
    {
        Int32(items.Count);
        foreach (T item in items)
        {
            write(this, item);
        }
    }
}

/// <summary>Reads one value.</summary>
internal delegate T WireDecoder<T>(ref WireReader reader);

/// <summary>
/// Reads what <see cref="WireWriter"/> wrote. Every length is checked against what is there before anything is
/// allocated; a short or odd body is a <see cref="WireException"/>.
/// </summary>
internal ref struct WireReader(ReadOnlySpan<byte> bytes)
{
    private ReadOnlySpan<byte> rest = bytes;

    public readonly int Remaining => rest.Length;

    public ReadOnlySpan<byte> Take(int count)
    {
        if ((uint)count > (uint)rest.Length)
        {
            throw new WireException($"{count} bytes announced, {rest.Length} there");
        }
        ReadOnlySpan<byte> taken = rest[..count];
        rest = rest[count..];
        return taken;
    }

    public ReadOnlySpan<byte> TakeRest() => Take(rest.Length);

    public byte Byte() => Take(1)[0];

    public bool Bool() =>
        Byte() switch
        {
            0 => false,
            1 => true,
            byte other => throw new WireException($"{other} is neither true nor false"),
        };

    public int UInt16() => BinaryPrimitives.ReadUInt16LittleEndian(Take(2));

    public int Int32() => BinaryPrimitives.ReadInt32LittleEndian(Take(4));

    public uint UInt32() => BinaryPrimitives.ReadUInt32LittleEndian(Take(4));

    public long Int64() => BinaryPrimitives.ReadInt64LittleEndian(Take(8));

    public ulong UInt64() => BinaryPrimitives.ReadUInt64LittleEndian(Take(8));

    public ReadOnlySpan<byte> Blob()
    {
        uint length = UInt32();
        if (length > (uint)rest.Length)
        {
            throw new WireException($"{length} bytes announced, {rest.Length} there");
        }
        return Take((int)length);
    }

    public ReadOnlySpan<byte> ShortBlob() => Take(UInt16());

    public string ShortText() => Encoding.UTF8.GetString(ShortBlob());

    public string Text(int maxBytes = 4096)
    {
        ReadOnlySpan<byte> text = Blob();
        if (text.Length > maxBytes)
        {
            throw new WireException($"a text of {text.Length} bytes, at most {maxBytes} are allowed");
        }
        return Encoding.UTF8.GetString(text);
    }

    /// <summary>
    /// A count of items that take at least <paramref name="itemBytes"/> each, so that a lying count cannot make us
    /// allocate.
    /// </summary>
    public int Count(int itemBytes)
    {
        uint count = UInt32();
        if (count > (uint)(rest.Length / itemBytes))
        {
            throw new WireException($"{count} items announced, {rest.Length} bytes there");
        }
        return (int)count;
    }

    public string[] Texts() => List(4, static (ref reader) => reader.Text());

    /// <summary>A <see cref="Count"/> of at most <paramref name="maxCount"/>, then the items.</summary>
    public T[] List<T>(int itemBytes, WireDecoder<T> read, int maxCount = int.MaxValue, string what = "items")
    {
        int count = Count(itemBytes);
        T[] items =
            count <= maxCount
                ? new T[count]
                : throw new WireException($"a list names {count} {what}, at most {maxCount} are allowed");
        for (int i = 0; i < items.Length; i++)
        {
            items[i] = read(ref this);
        }
        return items;
    }

    /// <summary>Nothing may follow: a longer body is of a version we do not know.</summary>
    public readonly void End()
    {
        if (rest.Length != 0)
        {
            throw new WireException($"{rest.Length} bytes too many");
        }
    }
}

/// <summary>
/// Bytes that no correct writer makes. If a peer sent them, its connection is closed, and nothing else happens.
/// A codec of stored bytes turns this into its own error.
/// </summary>
internal sealed class WireException(string message) : IOException(message);
