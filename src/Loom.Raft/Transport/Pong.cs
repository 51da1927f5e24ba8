namespace Loom.Raft.Transport;

/// <summary>
/// The response to a ping. Its sender read its clocks between the ping's departure and this arrival, so each comparison
/// knows its own error.
/// <code>
///  echo i64 │ process u64 │ clock i64 │ own date i64 │ agreed date i64 │ lacks data u8
/// </code>
/// </summary>
/// <param name="Echo">The stamp of the ping: the receiver's monotonic clock, ns.</param>
/// <param name="Process">Names the sender's process. The next process may have another clock.</param>
/// <param name="Clock">The sender's monotonic clock, ns.</param>
/// <param name="OwnDate">Of the sender's machine, in ticks of UTC.</param>
/// <param name="AgreedDate">As the sender knows it (T6); 0: it knows none.</param>
internal sealed record Pong(long Echo, ulong Process, long Clock, long OwnDate, long AgreedDate)
{
    /// <summary>To an observer: its source has lost records, and no member has a copy (S9).</summary>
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

    /// <exception cref="WireException">Not a pong.</exception>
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
