using System.Buffers;
using System.Buffers.Binary;
using Loom.Core.Model;
using Loom.Store.Mvcc;

namespace Loom.Store.Rules;

/// <summary>Writes and reads the text of <see cref="IndexAction.Fill"/>, which has a line for each record, in the order of the keys.</summary>
/// <remarks>
/// A line names one version of a record by its position, so it can never be taken for another. Numbers are little-endian:
/// <code>
/// i64 revision | i32 sub-revision | u16 number of values | for each value, in ascending order: u16 length | value
/// </code>
/// </remarks>
/// <param name="rest">The lines.</param>
/// <param name="slot">The slot of their index.</param>
internal sealed class FillLines(ReadOnlyMemory<byte> rest, byte slot)
{
    private const int CountAt = sizeof(long) + sizeof(int);
    private const int HeaderBytes = CountAt + sizeof(ushort);

    private readonly List<TailValue> values = [];

    /// <summary>Appends a line. The values must fit into a tail.</summary>
    public static void Write(IBufferWriter<byte> to, RecordKey at, List<TailValue> values)
    {
        Span<byte> header = to.GetSpan(HeaderBytes);
        BinaryPrimitives.WriteInt64LittleEndian(header, at.Main);
        BinaryPrimitives.WriteInt32LittleEndian(header[sizeof(long)..], at.Sub);
        BinaryPrimitives.WriteUInt16LittleEndian(header[CountAt..], checked((ushort)values.Count));
        to.Advance(HeaderBytes);
        foreach (TailValue value in values)
        {
            BinaryPrimitives.WriteUInt16LittleEndian(to.GetSpan(sizeof(ushort)), checked((ushort)value.Value.Length));
            to.Advance(sizeof(ushort));
            to.Write(value.Value.Span);
        }
    }

    /// <summary>Returns the number of values in the first line.</summary>
    public static int CountIn(ReadOnlySpan<byte> line) => BinaryPrimitives.ReadUInt16LittleEndian(line[CountAt..]);

    /// <summary>
    /// Moves past the next line of a version, and returns its values, which are valid until the next call. It returns null if
    /// there is no such line, or if one on the way is malformed.
    /// </summary>
    public List<TailValue>? SkipTo(RecordKey at)
    {
        while (rest.Length >= HeaderBytes)
        {
            ReadOnlySpan<byte> header = rest.Span;
            rest = rest[HeaderBytes..];
            if (!TryTakeValues(CountIn(header)))
            {
                return null;
            }

            if (
                BinaryPrimitives.ReadInt64LittleEndian(header) == at.Main
                && BinaryPrimitives.ReadInt32LittleEndian(header[sizeof(long)..]) == at.Sub
            )
            {
                return values;
            }
        }

        return null;
    }

    private bool TryTakeValues(int count)
    {
        values.Clear();
        while (values.Count < count)
        {
            if (
                !BinaryPrimitives.TryReadUInt16LittleEndian(rest.Span, out ushort length)
                || rest.Length < sizeof(ushort) + length
            )
            {
                return false;
            }

            // A repeated value would give one record the same entry twice.
            TailValue value = new(slot, rest.Slice(sizeof(ushort), length));
            if (values is [.., var last] && last.CompareTo(value) >= 0)
            {
                return false;
            }

            values.Add(value);
            rest = rest[(sizeof(ushort) + length)..];
        }

        return true;
    }
}
