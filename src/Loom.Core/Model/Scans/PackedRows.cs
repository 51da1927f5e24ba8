using System.Buffers.Binary;

namespace Loom.Core.Model;

/// <summary>Writes the rows of a step that have columns instead of a record into a few values, and reads them back.</summary>
/// <remarks>
/// A row is its id, the size and the 64-bit revision of its record, its sort values and its columns. A size has 32 bits, and bytes follow their
/// length. A value is its kind, and then either its bytes or its <see cref="Scalar.Bits"/>. All is little-endian. Clients and
/// servers of different versions exchange this format.
/// </remarks>
internal static class PackedRows
{
    private const int BitsBytes = 16;

    /// <summary>The size at which a value ends. A larger array would go to the large object heap, and cause full collections.</summary>
    private const int ValueBytes = 64 << 10;

    public static List<byte[]> Write(ReadOnlySpan<Row> rows)
    {
        List<byte[]> values = [];
        while (!rows.IsEmpty)
        {
            int count = 0;
            int size = 0;
            while (count < rows.Length && size < ValueBytes)
            {
                size += SizeOf(rows[count++]);
            }

            values.Add(Write(rows[..count], size));
            rows = rows[count..];
        }

        return values;
    }

    /// <summary>Reads the next row. It has its own copy of all bytes, so it does not keep the others in memory.</summary>
    /// <param name="rest">The rows that are left.</param>
    /// <param name="request">The request of the step.</param>
    public static Row Read(ref ReadOnlySpan<byte> rest, ScanRequest request)
    {
        byte[] id = ReadBytes(ref rest);
        StoredVersion stored = new(ReadNumber(ref rest), BinaryPrimitives.ReadInt64LittleEndian(rest));
        rest = rest[sizeof(long)..];
        return new(new(ReadValues(ref rest, request.Order.Keys.Length), id))
        {
            Stored = stored,
            Columns = ReadValues(ref rest, request.Columns!.Length),
        };
    }

    private static int SizeOf(Row row) =>
        (2 * sizeof(int)) + sizeof(long) + row.Place.Id.Length + SizeOf(row.Place.Values) + SizeOf(row.Columns!);

    private static byte[] Write(ReadOnlySpan<Row> rows, int size)
    {
        byte[] packed = new byte[size];
        Span<byte> rest = packed;
        foreach (Row row in rows)
        {
            Write(ref rest, row.Place.Id);
            Write(ref rest, row.Stored.Bytes);
            BinaryPrimitives.WriteInt64LittleEndian(rest, row.Stored.Revision);
            rest = rest[sizeof(long)..];
            Write(ref rest, row.Place.Values);
            Write(ref rest, row.Columns!);
        }

        return packed;
    }

    private static int SizeOf(ReadOnlySpan<Scalar> values)
    {
        int size = 0;
        foreach (ref readonly Scalar value in values)
        {
            size += 1 + (value.Kind >= ScalarKind.Text ? sizeof(int) + value.Length : BitsBytes);
        }

        return size;
    }

    private static void Write(ref Span<byte> rest, int number)
    {
        BinaryPrimitives.WriteInt32LittleEndian(rest, number);
        rest = rest[sizeof(int)..];
    }

    private static void Write(ref Span<byte> rest, scoped ReadOnlySpan<byte> bytes)
    {
        Write(ref rest, bytes.Length);
        bytes.CopyTo(rest);
        rest = rest[bytes.Length..];
    }

    private static void Write(ref Span<byte> rest, Scalar[] values)
    {
        foreach (Scalar value in values)
        {
            rest[0] = (byte)value.Kind;
            rest = rest[1..];
            if (value.Kind >= ScalarKind.Text)
            {
                Write(ref rest, value.Bytes);
                continue;
            }

            BinaryPrimitives.WriteUInt128LittleEndian(rest, value.Bits);
            rest = rest[BitsBytes..];
        }
    }

    private static int ReadNumber(ref ReadOnlySpan<byte> rest)
    {
        int number = BinaryPrimitives.ReadInt32LittleEndian(rest);
        rest = rest[sizeof(int)..];
        return number;
    }

    private static byte[] ReadBytes(ref ReadOnlySpan<byte> rest)
    {
        int length = ReadNumber(ref rest);
        byte[] bytes = rest[..length].ToArray();
        rest = rest[length..];
        return bytes;
    }

    private static Scalar[] ReadValues(ref ReadOnlySpan<byte> rest, int count)
    {
        Scalar[] values = count == 0 ? [] : new Scalar[count];
        for (int i = 0; i < count; i++)
        {
            ScalarKind kind = (ScalarKind)rest[0];
            rest = rest[1..];
            if (kind >= ScalarKind.Text)
            {
                byte[] bytes = ReadBytes(ref rest);
                values[i] = kind == ScalarKind.Text ? Scalar.OfText(bytes) : Scalar.OfJson(bytes);
                continue;
            }

            values[i] = Scalar.OfBits(kind, BinaryPrimitives.ReadUInt128LittleEndian(rest));
            rest = rest[BitsBytes..];
        }

        return values;
    }
}
