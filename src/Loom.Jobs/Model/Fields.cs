using System.Buffers;
using MessagePack;

namespace Loom.Jobs;

/// <summary>
/// Writes or reads the fields of a stored record, so that one function gives the layout for both. The bytes are
/// MessagePack values: the format, then the number and the value of each field that is set. The numbers count the calls
/// of the layout, so add fields only at its end.
/// </summary>
internal ref struct Fields
{
    private const int Format = 0x4A01;

    [ThreadStatic]
    private static ArrayBufferWriter<byte>? buffer;

    private MessagePackWriter writer;
    private MessagePackReader reader;
    private bool reads;
    private byte number;

    public delegate void Layout<in T>(ref Fields fields, T record);

    public static byte[] Write<T>(T record, Layout<T> layout)
    {
        ArrayBufferWriter<byte> bytes = buffer is { Capacity: <= 16_384 } ? buffer : buffer = new(1024);
        bytes.ResetWrittenCount();
        Fields fields = new() { writer = new MessagePackWriter(bytes) };
        fields.writer.Write(Format);
        layout(ref fields, record);
        fields.writer.Flush();
        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>Null: no queue wrote these bytes. The record keeps parts of them.</summary>
    public static T? Read<T>(ReadOnlyMemory<byte> bytes, Layout<T> layout)
        where T : class, new()
    {
        try
        {
            Fields fields = new() { reader = new MessagePackReader(bytes), reads = true };
            T record = new();
            if (fields.reader.ReadInt32() == Format)
            {
                layout(ref fields, record);
                return record;
            }
        }
        catch (Exception exception)
            when (exception
                    is MessagePackSerializationException
                        or EndOfStreamException
                        or OverflowException
                        or ArgumentException
            ) { }

        return null;
    }

    public long Of(long value)
    {
        if (Has(value != 0))
        {
            if (reads)
            {
                return reader.ReadInt64();
            }

            writer.Write(value);
        }

        return value;
    }

    public string? Of(string? value)
    {
        if (Has(value is not null))
        {
            if (reads)
            {
                return reader.ReadString();
            }

            writer.Write(value);
        }

        return value;
    }

    public ReadOnlyMemory<byte> Of(ReadOnlyMemory<byte> value)
    {
        if (Has(!value.IsEmpty))
        {
            if (reads)
            {
                return reader.ReadBytes()?.First ?? default;
            }

            writer.Write(value.Span);
        }

        return value;
    }

    public bool Of(bool value) => Has(value);

    public int Of(int value) => checked((int)Of((long)value));

    public TimeSpan? Of(TimeSpan? value) => Of(value?.Ticks ?? 0) is > 0 and var ticks ? new(ticks) : null;

    public DateTimeOffset? Of(DateTimeOffset? value) =>
        Of(value?.UtcTicks ?? 0) is not 0 and var ticks ? new(ticks, TimeSpan.Zero) : null;

    private bool Has(bool isSet)
    {
        number++;
        if (reads)
        {
            return !reader.End && reader.NextCode == number && reader.ReadByte() == number;
        }

        if (isSet)
        {
            writer.Write(number);
        }

        return isSet;
    }
}
