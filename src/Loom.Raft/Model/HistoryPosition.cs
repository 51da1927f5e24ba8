using System.Globalization;

namespace Loom.Raft.Model;

/// <summary>
/// A committed entry, named so that no other history has the same name (H1). Index and term alone repeat after all disks
/// went back. The random number of the leader's process does not.
/// </summary>
/// <param name="Cluster">The cluster in which the entry was seen.</param>
/// <param name="Leader">See <see cref="LeaderTerm.Process"/>.</param>
/// <param name="Term">Of the entry. 0: the position lies before all entries, so each history has it.</param>
/// <param name="Index">Of the entry.</param>
internal readonly record struct HistoryPosition(ulong Cluster, ulong Leader, long Term, long Index)
{
    /// <summary>Four numbers in hexadecimal, with points between them. A client reads only the last one.</summary>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{Cluster:x}.{Leader:x}.{Term:x}.{Index:x}");

    /// <summary>Null: the text is no position.</summary>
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
