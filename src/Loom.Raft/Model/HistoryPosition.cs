using System.Globalization;

namespace Loom.Raft.Model;

/// <summary>Identifies a committed entry in a way that no other history of the cluster can repeat (rule H1).</summary>
/// <remarks>
/// Index and term are not enough: if all disks are reset to older copies, the cluster writes different entries with the
/// same index and term. The random number of the leader's process does not repeat.
/// </remarks>
/// <param name="Cluster">The cluster in which the entry was seen.</param>
/// <param name="Leader">The random number of the leader's process (<see cref="LeaderTerm.Process"/>).</param>
/// <param name="Term">The entry's term. It is 0 for the position before all entries, which each history
/// contains.</param>
/// <param name="Index">The entry's index.</param>
internal readonly record struct HistoryPosition(ulong Cluster, ulong Leader, long Term, long Index)
{
    /// <summary>
    /// Returns the cluster, the leader's process, the term and the index in hexadecimal, separated by dots. A client
    /// interprets only the last one.
    /// </summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Cluster:x}.{Leader:x}.{Term:x}.{Index:x}");

    /// <summary>
    /// Parses the text that <see cref="ToString"/> returns. Returns null if the text is not a position.
    /// </summary>
    public static HistoryPosition? Parse(ReadOnlySpan<char> text)
    {
        Span<ulong> numbers = stackalloc ulong[4];
        int count = 0;
        foreach (Range part in text.Split('.'))
        {
            if (
                count == numbers.Length
                || !ulong.TryParse(
                    text[part],
                    NumberStyles.HexNumber,
                    CultureInfo.InvariantCulture,
                    out numbers[count++]
                )
            )
            {
                return null;
            }
        }

        return count == numbers.Length ? new(numbers[0], numbers[1], (long)numbers[2], (long)numbers[3]) : null;
    }
}
