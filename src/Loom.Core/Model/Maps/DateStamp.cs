using System.Buffers.Binary;

namespace Loom.Core.Model;

/// <summary>
/// The date at the start of a value that is put with <see cref="PutOperation.StampsDate"/>: milliseconds since 1970, in
/// eight bytes, little-endian. The store takes it from the log entry, so each member writes the same (rule T7).
/// </summary>
internal static class DateStamp
{
    public const int Length = sizeof(long);

    public static void Write(Span<byte> value, long date) => BinaryPrimitives.WriteInt64LittleEndian(value, date);

    /// <summary>Returns the date at the start of a value, or null if it has none.</summary>
    public static DateTimeOffset? Read(ReadOnlySpan<byte> value) =>
        BinaryPrimitives.TryReadInt64LittleEndian(value, out long date)
        && date >= DateTimeOffset.MinValue.ToUnixTimeMilliseconds()
        && date <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? DateTimeOffset.FromUnixTimeMilliseconds(date)
            : null;

    /// <summary>
    /// Returns a copy of a value that starts with this date. The value stays as its writer has made it if it has no room
    /// for a date, or if the date is 0 because the proposing member knew none.
    /// </summary>
    public static ReadOnlyMemory<byte> Apply(ReadOnlyMemory<byte> value, long date)
    {
        if (date == 0 || value.Length < Length)
        {
            return value;
        }

        byte[] stamped = value.ToArray();
        Write(stamped, date);
        return stamped;
    }
}
