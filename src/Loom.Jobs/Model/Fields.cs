using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using Loom.Core.Commands;
using MessagePack;
using SerializerFoundation;
using SerializerFoundation.CodeAnalysis;

namespace Loom.Jobs;

/// <summary>
/// Serializes and deserializes the fields of a stored record. One layout function serves both directions, so they
/// cannot disagree.
/// </summary>
/// <remarks>
/// <para>A layout function calls <c>record.X = fields.Of(record.X)</c> for each field. When writing, <c>Of</c> stores
/// its argument and returns it. When reading, it returns the stored value.</para>
/// <para>The bytes are MessagePack values: the format, and then the number and the value of each field that is set. A
/// field's number is its position in the layout function, so add fields only at the end.</para>
/// </remarks>
[NonCopyable]
[SuppressMessage("Design", "CA1001", Justification = "The reader and the writer rent no memory.")]
internal ref struct Fields
{
    private const int Format = 0x4A01;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? buffer;

    private BufferWriterWriteBuffer writer;
    private SliceReader reader;
    private bool isReading;
    private byte number;

    public delegate void Layout<in T>(ref Fields fields, T record);

    public static byte[] Write<T>(T record, Layout<T> layout)
    {
        if (buffer is not { Capacity: <= 16_384 })
        {
            buffer = new(1024);
        }

        ArrayBufferWriter<byte> bytes = buffer;
        bytes.ResetWrittenCount();
        Fields fields = new() { writer = new BufferWriterWriteBuffer(bytes) };
        fields.writer.WriteInt32(Format);
        layout(ref fields, record);
        fields.writer.Flush();
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>
    /// Deserializes a record, or returns null if the bytes are not in this format. The record refers to slices of
    /// <paramref name="bytes"/>, and does not copy them.
    /// </summary>
    public static T? Read<T>(ReadOnlyMemory<byte> bytes, Layout<T> layout)
        where T : class, new()
    {
        try
        {
            Fields fields = new() { reader = new SliceReader(bytes), isReading = true };
            T record = new();
            if (fields.reader.ReadInt32() == Format)
            {
                layout(ref fields, record);
                return record;
            }
        }
        catch (Exception exception)
            when (exception is MessagePackSerializationException or OverflowException or ArgumentException) { }

        return null;
    }

    public long Of(long value)
    {
        if (Has(value != 0))
        {
            if (isReading)
            {
                return reader.ReadInt64();
            }

            writer.WriteInt64(value);
        }

        return value;
    }

    public string? Of(string? value)
    {
        if (Has(value is not null))
        {
            if (isReading)
            {
                return reader.ReadString();
            }

            writer.WriteString(value);
        }

        return value;
    }

    public ReadOnlyMemory<byte> Of(ReadOnlyMemory<byte> value)
    {
        if (Has(!value.IsEmpty))
        {
            if (isReading)
            {
                return reader.TryReadNil() ? default : reader.ReadSlice();
            }

            writer.WriteBinary(value.Span);
        }

        return value;
    }

    public bool Of(bool value) => Has(value);

    public int Of(int value) => checked((int)Of((long)value));

    public TimeSpan? Of(TimeSpan? value) => Of(value?.Ticks ?? 0) is > 0 and var ticks ? new(ticks) : null;

    public DateTimeOffset? Of(DateTimeOffset? value) =>
        Of(value?.UtcTicks ?? 0) is not 0 and var ticks ? new(ticks, TimeSpan.Zero) : null;

    /// <summary>
    /// Moves on to the next field of the record that is being read or written, and returns whether that field is
    /// present. It reads or writes the field's number, and the caller then does the same for the value.
    /// </summary>
    private bool Has(bool isSet)
    {
        number++;
        if (isReading)
        {
            return reader.TryPeek(out byte code) && code == number && reader.ReadByte() == number;
        }

        if (isSet)
        {
            writer.WriteByte(number);
        }

        return isSet;
    }
}
