namespace Loom.Store.Model;

/// <summary>
/// What one command may cost when it is applied (rule S12). The proposer writes it into the log entry, so every member
/// and every replay refuses the same commands, whatever its own settings and memory are.
/// </summary>
/// <remarks>
/// A write is first sent with a small budget that grows with its size. Nearly all writes need no more, so hundreds of
/// them may be under way. One that needs more is refused, and is sent again as a <i>large write</i> with the full
/// budget. A replica sends only one of those at a time.
/// </remarks>
/// <param name="Bytes">The max work, as <c>WorkMeter</c> counts it.</param>
/// <param name="MaxStateBytes">The limit for the command's index entries together with all that was ever written, as
/// <see cref="StateBytes"/> counts it. Only apply knows those entries, so the proposer cannot check them against the
/// quota and its memory. Compactions do not count, because an observer may hold less history than the members.</param>
internal readonly record struct WorkBudget(long Bytes, long MaxStateBytes = long.MaxValue)
{
    /// <summary>The full budget, unless the cluster's setting <c>write-budget</c> says otherwise.</summary>
    public const long DefaultBytes = 64 << 20;

    /// <summary>The smallest full budget. The largest put that a member can accept still fits into it.</summary>
    public const long MinBytes = 16 << 20;

    /// <summary>The largest full budget.</summary>
    public const long MaxBytes = 2L << 30;

    /// <summary>The first budget of the smallest write. 64 writes in a shared entry get half the default.</summary>
    private const long FirstBytes = 512 << 10;

    /// <summary>The most that a request's size adds for keys and index entries, besides its own bytes.</summary>
    private const long MaxEarnedBytes = 6 << 20;

    private const int BytesPerRequestByte = 64;
    private const int RecordOverheadBytes = 64;

    /// <summary>The budget of a command whose log entry names none.</summary>
    public static WorkBudget Default => new(DefaultBytes);

    /// <summary>Returns the size of a set of records, in a measure that is the same on every replica.</summary>
    public static long StateBytes(long records, long recordBytes) => recordBytes + (records * RecordOverheadBytes);

    /// <summary>Returns the part of this full budget with which a request of this size is first sent.</summary>
    public WorkBudget ForFirstTry(long requestBytes)
    {
        long earned = Math.Min(MaxEarnedBytes, BytesPerRequestByte * requestBytes);
        return this with { Bytes = Math.Min(Bytes, FirstBytes + earned + requestBytes) };
    }
}
