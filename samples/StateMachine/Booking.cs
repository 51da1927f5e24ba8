using System.Buffers.Binary;
using System.Text;

namespace LoomSamples;

/// <summary>The outcome of a booking. Each member works out the same one.</summary>
internal enum BookingCode
{
    Booked,
    Taken,
    Invalid,
}

/// <summary>The one command. Its bytes stay in the log: a version (1), the seat (4, little-endian), the guest (UTF-8).</summary>
internal static class Booking
{
    private const byte Version = 1;
    private const int HeaderBytes = 5;

    // These two bound the state.
    private const int LastSeat = 10_000;
    private const int MaxGuestBytes = 64;

    public static byte[] Encode(int seat, string guest)
    {
        byte[] payload = [Version, 0, 0, 0, 0, .. Encoding.UTF8.GetBytes(guest)];
        BinaryPrimitives.WriteInt32LittleEndian(payload.AsSpan(1), seat);
        return payload;
    }

    /// <summary>Returns null for a booking that no member accepts.</summary>
    /// <exception cref="NotSupportedException">A newer member wrote it. To refuse it here would split the states.</exception>
    public static (int Seat, string Guest)? Decode(ReadOnlySpan<byte> payload)
    {
        if (payload is [not Version, ..])
        {
            throw new NotSupportedException($"A booking has version {payload[0]}. Upgrade this server.");
        }

        if (payload.Length - HeaderBytes is < 1 or > MaxGuestBytes)
        {
            return null;
        }

        int seat = BinaryPrimitives.ReadInt32LittleEndian(payload[1..]);
        return seat is >= 1 and <= LastSeat ? (seat, Encoding.UTF8.GetString(payload[HeaderBytes..])) : null;
    }
}
