namespace Loom.Raft.Transport;

/// <summary>
/// The response to a ping, with readings of the responder's clocks. They were taken between the departure of the ping
/// and the arrival of the pong, so the round trip bounds the error of each comparison.
/// <code>
///  echo i64 │ process u64 │ clock i64 │ own date i64 │ agreed date i64 │ lacks data u8
/// </code>
/// </summary>
/// <param name="Echo">The stamp of the ping, which is the monotonic time of the pinging process in nanoseconds.</param>
/// <param name="Process">Identifies the responder's process. Its next process may have another monotonic clock.</param>
/// <param name="Clock">The responder's monotonic time, in nanoseconds.</param>
/// <param name="OwnDate">The date of the responder's machine, in UTC ticks.</param>
/// <param name="AgreedDate">The cluster's date as the responder knows it, or 0 if it knows none (rule T6).</param>
internal sealed record Pong(long Echo, ulong Process, long Clock, long OwnDate, long AgreedDate)
{
    /// <summary>
    /// True if a source tells its observer that it has lost records of which no member has a copy (rule S9).
    /// </summary>
    public bool LacksData { get; init; }

    public static void Encode(WireWriter writer, Pong pong)
    {
        writer.Int64(pong.Echo);
        writer.UInt64(pong.Process);
        writer.Int64(pong.Clock);
        writer.Int64(pong.OwnDate);
        writer.Int64(pong.AgreedDate);
        writer.Bool(pong.LacksData);
    }

    /// <summary>Decodes the body of a Pong frame.</summary>
    /// <exception cref="WireException">The bytes are not a valid pong.</exception>
    public static Pong Decode(ReadOnlySpan<byte> body)
    {
        WireReader reader = new(body);
        Pong pong = new(reader.Int64(), reader.UInt64(), reader.Int64(), reader.Int64(), reader.Int64())
        {
            LacksData = reader.Bool(),
        };
        return IsDate(pong.OwnDate) && IsDate(pong.AgreedDate) ? pong : throw new WireException("a pong with no date");
    }

    private static bool IsDate(long ticks) => ticks >= 0 && ticks <= DateTime.MaxValue.Ticks;
}
