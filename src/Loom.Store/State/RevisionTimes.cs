using System.Runtime.InteropServices;
using Loom.Raft;

namespace Loom.Store.State;

/// <summary>A mark that says that a revision, and each one before it, existed at a date.</summary>
/// <param name="Revision">The last revision of that date.</param>
/// <param name="Date">The date in milliseconds since 1970.</param>
internal readonly record struct RevisionTime(long Revision, long Date);

/// <summary>
/// Records when the revisions of the history were made, because people remember a time and not a revision (rule T7).
/// </summary>
/// <remarks>
/// <para>The table is bounded, so it forgets detail: of old revisions that are close together, only the last one keeps
/// its mark. That errs in one direction only. A revision may seem younger than it is, but never older. So the state "at
/// 14:05" never includes the mistake of 14:05:01, and compaction never drops younger history than it should.</para>
/// <para>The table depends on the log alone. Only the applier changes it, and others read it under the applier's
/// lock.</para>
/// </remarks>
internal sealed class RevisionTimes(IEnumerable<RevisionTime> stored)
{
    public const int MaxMarks = 16_384;

    private const long Second = 1000;
    private const long Minute = 60 * Second;
    private const long Hour = 60 * Minute;
    private const long Day = 24 * Hour;

    // Both the revisions and the dates ascend.
    private readonly List<RevisionTime> marks = [.. stored];

    /// <summary>The date of the oldest revision that has one, or null if none has.</summary>
    public long? OldestDate => marks.Count == 0 ? null : marks[0].Date;

    public static void Encode(IReadOnlyList<RevisionTime> all, WireWriter writer)
    {
        foreach (RevisionTime mark in all)
        {
            writer.Int64(mark.Revision);
            writer.Int64(mark.Date);
        }
    }

    /// <summary>
    /// Decodes <paramref name="count"/> pairs of a revision and its date. Returns null if there are too many, if they
    /// do not ascend, or if one is beyond the revision <paramref name="newest"/>.
    /// </summary>
    public static RevisionTime[]? Read(ref WireReader reader, int count, long newest)
    {
        if (count is < 0 or > MaxMarks)
        {
            return null;
        }

        RevisionTime[] all = new RevisionTime[count];
        RevisionTime last = default;
        for (int i = 0; i < count; i++)
        {
            all[i] = new RevisionTime(reader.Int64(), reader.Int64());
            if (all[i].Revision <= last.Revision || all[i].Revision > newest || all[i].Date <= last.Date)
            {
                return null;
            }

            last = all[i];
        }

        return all;
    }

    public RevisionTime[] ToArray() => [.. marks];

    /// <summary>
    /// Notes the date of a new revision. Writes of different members can overtake each other, so a date before the last
    /// one counts as the last one.
    /// </summary>
    public void Add(long revision, long date)
    {
        if (marks is [.., var future] && date < future.Date - Hour)
        {
            // No write is under way for so long, so the clock was ahead and has been corrected.
            DropFrom(date);
        }

        if (marks is [.., var last] && date <= last.Date)
        {
            marks[^1] = last with { Revision = revision };
            return;
        }

        if (marks.Count == MaxMarks)
        {
            Thin(date);
        }

        marks.Add(new RevisionTime(revision, date));
    }

    public void Compact(long revision) => marks.RemoveRange(0, CountWhile(mark => mark.Revision < revision));

    /// <summary>Returns the newest revision that is known to have existed at a date, or 0 if there is none.</summary>
    public long RevisionAt(long date) =>
        CountWhile(mark => mark.Date <= date) is > 0 and int count ? marks[count - 1].Revision : 0;

    /// <summary>
    /// Returns the first date at which a revision is known to have existed, or null if there is none.
    /// </summary>
    public long? DateOf(long revision) =>
        CountWhile(mark => mark.Revision < revision) is int place && place < marks.Count ? marks[place].Date : null;

    // This is a separate method, so that an ordinary write allocates no closure.
    private void DropFrom(long date) => marks.RemoveAll(mark => mark.Date >= date);

    private static long StepAt(long age) =>
        age switch
        {
            < Hour => Second,
            < 36 * Hour => Minute,
            < 60 * Day => Hour,
            < 3650 * Day => Day,
            _ => long.MaxValue,
        };

    /// <summary>
    /// Thins out the stored dates of revisions. It keeps the last one of each second, minute, hour or day, depending on
    /// its age at <paramref name="now"/>. About 11,000 are left at most.
    /// </summary>
    private void Thin(long now)
    {
        Span<RevisionTime> all = CollectionsMarshal.AsSpan(marks);
        int kept = 0;
        for (int i = 0; i < all.Length; i++)
        {
            long step = StepAt(now - all[i].Date);
            if (i == all.Length - 1 || all[i].Date / step != all[i + 1].Date / step)
            {
                all[kept++] = all[i];
            }
        }

        marks.RemoveRange(kept, marks.Count - kept);
    }

    /// <summary>
    /// Returns how many of the oldest dated revisions meet a condition, by binary search. Once false, the condition
    /// must stay false.
    /// </summary>
    private int CountWhile(Func<RevisionTime, bool> holds)
    {
        int low = 0;
        int high = marks.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (holds(marks[middle]))
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        return low;
    }
}
