namespace Loom.Raft.Quorums;

/// <summary>
/// Finds the value that more than half of the voters have reached, such as a log index, a round, a time or a vote.
/// </summary>
internal static class Majority
{
    /// <summary>
    /// Returns the largest value that more than half of the voters have reached. It looks at every voter, and not only
    /// at the first that have responded.
    /// </summary>
    /// <remarks>
    /// For flushed indexes, the result is the index up to which a majority has the log. For votes, with 1 for yes, 0
    /// for no response and -1 for no, the result is 1 if the election is won, 0 if it is open, and -1 if it is lost.
    /// </remarks>
    /// <param name="voters">The positions of the voters in <paramref name="values"/>. If there are none, the result is
    /// long.MaxValue, so that the absent old half of a configuration sets no limit.</param>
    /// <param name="values">One value for each member.</param>
    public static long Reached(ReadOnlySpan<int> voters, ReadOnlySpan<long> values)
    {
        if (voters.IsEmpty)
        {
            return long.MaxValue;
        }

        // Sort in descending order by insertion, because voters are few and this runs for every acknowledgement.
        Span<long> sorted = voters.Length <= 32 ? stackalloc long[voters.Length] : new long[voters.Length];
        for (int i = 0; i < voters.Length; i++)
        {
            long value = values[voters[i]];
            int at = i;
            for (; at > 0 && sorted[at - 1] < value; at--)
            {
                sorted[at] = sorted[at - 1];
            }

            sorted[at] = value;
        }

        int needed = (voters.Length / 2) + 1;
        return sorted[needed - 1];
    }
}
