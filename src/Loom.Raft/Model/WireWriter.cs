using System.Buffers.Binary;
using System.Text;

namespace Loom.Raft;

/// <summary>
/// Writes little-endian fields into a buffer that grows as needed. Its owner keeps and reuses it. It has no size limit
/// of its own, so the owner's limit for a message bounds it.
/// </summary>
/// <param name="capacity">The initial size of the buffer, in bytes.</param>
/// <param name="keptBytes">The size above which <see cref="Clear"/> replaces the buffer with a small one.</param>
internal sealed class WireWriter(int capacity = 4096, int keptBytes = 1024 * 1024)
{
    private byte[] buffer = new byte[capacity];

    public int Length { get; private set; }

    public ReadOnlySpan<byte> Written => buffer.AsSpan(0, Length);

    /// <summary>The written bytes, like <see cref="Written"/>, for a caller that must keep them.</summary>
    public ReadOnlyMemory<byte> Memory => buffer.AsMemory(0, Length);

    /// <summary>
    /// Returns the written bytes from an offset on, so that the caller can fill in a header after it has written the
    /// body.
    /// </summary>
    public Span<byte> Patch(int from) => buffer.AsSpan(from, Length - from);

    /// <summary>
    /// Returns the written bytes as an array, after which the writer must not be used. It copies nothing if they fill the
    /// buffer exactly.
    /// </summary>
    public byte[] Finish() => Length == buffer.Length ? buffer : Written.ToArray();

    public void Clear()
    {
        Length = 0;
        // One large entry must not pin its size for the life of the connection.
        if (buffer.Length > keptBytes)
        {
            buffer = new byte[64 * 1024];
        }
    }

    /// <summary>
    /// Appends this many bytes, and returns them for the caller to fill in. Spans from earlier calls must not be
    /// written any more, because the buffer may have moved.
    /// </summary>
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

    /// <summary>Writes the length as four bytes, and then the bytes.</summary>
    public void Blob(ReadOnlySpan<byte> value)
    {
        UInt32((uint)value.Length);
        Bytes(value);
    }

    /// <summary>Writes the length as two bytes, and then the bytes.</summary>
    public void ShortBlob(ReadOnlySpan<byte> value)
    {
        UInt16(value.Length);
        Bytes(value);
    }

    /// <summary>Writes a text as UTF-8, after its length in four bytes.</summary>
    public void Text(string value) => Blob(Encoding.UTF8.GetBytes(value));

    /// <summary>Writes a text as UTF-8, after its length in two bytes.</summary>
    public void ShortText(string value) => ShortBlob(Encoding.UTF8.GetBytes(value));

    public void Texts(IReadOnlyList<string> values) => List(values, static (writer, value) => writer.Text(value));

    /// <summary>Writes the number of items as four bytes, and then each item.</summary>
    public void List<T>(IReadOnlyList<T> items, Action<WireWriter, T> write)
    {
        Int32(items.Count);
        foreach (T item in items)
        {
            write(this, item);
        }
    }
}

/// <summary>A function that reads one value from a <see cref="WireReader"/>.</summary>
internal delegate T WireDecoder<T>(ref WireReader reader);

/// <summary>
/// Reads what <see cref="WireWriter"/> has written. It checks every length against the remaining bytes before it
/// allocates anything, and throws <see cref="WireException"/> if the input is too short or malformed.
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
    /// Reads a number of items, and checks that the remaining bytes can hold that many items of at least
    /// <paramref name="itemBytes"/> each. So a false count cannot cause a huge allocation.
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

    /// <summary>Reads a <see cref="Count"/> of at most <paramref name="maxCount"/>, and then that many items.</summary>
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

    /// <summary>
    /// Checks that all bytes have been read. Extra bytes would belong to a version that this build does not know.
    /// </summary>
    public readonly void End()
    {
        if (rest.Length != 0)
        {
            throw new WireException($"{rest.Length} bytes too many");
        }
    }
}

/// <summary>
/// The bytes are malformed, so no correct writer has made them. If a peer sent them, its connection is closed and
/// nothing else happens. A codec for stored bytes converts this exception into its own error.
/// </summary>
internal sealed class WireException(string message) : IOException(message);
