namespace Loom.Raft.Model;

/// <summary>
/// How often a member has started since its cluster formed, and the random numbers of those processes. Peers use the
/// numbers to recognize an old copy of the data directory, even if that copy was started as often as the original or
/// more often (rule E1).
/// </summary>
/// <param name="Starts">The number of starts, including the current one. It is 0 until the member has formed.</param>
/// <param name="Earlier">The random numbers of the processes of the earlier starts, the latest first. It holds the last
/// <see cref="MaxEarlier"/> of them, or all if there were fewer.</param>
internal readonly record struct StartCount(ulong Starts, IReadOnlyList<ulong> Earlier)
{
    /// <summary>
    /// The number of earlier processes that are remembered. For older starts, only the counts are compared.
    /// </summary>
    public const int MaxEarlier = 63;

    /// <summary>A count of zero starts, for a member whose cluster has not formed yet.</summary>
    public static StartCount None { get; } = new(0, []);

    /// <summary>Returns a copy that counts one more start of the member's process.</summary>
    /// <param name="last">The random number of the process of the latest start so far. It is ignored if there was
    /// none.</param>
    public StartCount Next(ulong last) => new(Starts + 1, Starts == 0 ? [] : [last, .. Earlier.Take(MaxEarlier - 1)]);

    /// <summary>
    /// Returns the random number of the process of an earlier start, or null if that start is not among the remembered
    /// ones.
    /// </summary>
    public ulong? ProcessOf(ulong start) =>
        start >= Starts || Starts - start > (ulong)Earlier.Count ? null : Earlier[(int)(Starts - start) - 1];
}
