using System.Runtime.InteropServices;
using Loom.Raft;

namespace Loom.Store.State;

/// <summary>A mark that says that a revision, and each one before it, existed at a date.</summary>
/// <param name="Revision">The last revision of that date.</param>
/// <param name="Date">The date in milliseconds since 1970.</param>
/// <param name="ClusterTime">The cluster time of that revision (rule T5), in milliseconds.</param>
internal readonly record struct RevisionTime(long Revision, long Date, long ClusterTime);

/// <summary>
/// Records when the revisions of the history were made, because people remember a time and not a revision (rule T7).
/// </summary>
/// <remarks>
/// <para>The table is bounded, so it forgets detail: of old revisions that are close together, only the last one keeps
/// its mark. That errs in one direction only. A revision may seem younger than it is, but never older. So the state "at
/// 14:05" never includes the mistake of 14:05:01, and compaction never drops younger history than it should.</para>
/// <para>Ages go by cluster time, which no wall clock influences. Dates are only labels. They are stored as they came,
/// and <see cref="DateSteps"/> corrects them for readers, so a wrong clock destroys no mark.</para>
/// <para>The table depends on the log alone. Only the applier changes it, and others read it under the applier's
/// lock.</para>
/// </remarks>
internal sealed class RevisionTimes(IReadOnlyList<RevisionTime> stored)
{
    public const int MaxMarks = 16_384;

    private const long Second = 1000;
    private const long Minute = 60 * Second;
    private const long Hour = 60 * Minute;
    private const long Day = 24 * Hour;

    // The revisions ascend, and the cluster times never fall. The dates fall where a clock was set back.
    private readonly List<RevisionTime> marks = [.. stored];
    private bool hasSteps = DateSteps.AreIn(stored);
    private List<RevisionTime>? corrected;
    private long? oldestDate;

    /// <summary>The date of the oldest revision that has one, or null if none has.</summary>
    public long? OldestDate => oldestDate ??= marks.Count == 0 ? null : Labels[0].Date;

    /// <summary>The marks with dates that never fall.</summary>
    private List<RevisionTime> Labels => hasSteps ? corrected ??= DateSteps.Correct(marks) : marks;

    public static void Encode(IReadOnlyList<RevisionTime> all, WireWriter writer)
    {
        foreach (RevisionTime mark in all)
        {
            writer.Int64(mark.Revision);
            writer.Int64(mark.Date);
            writer.Int64(mark.ClusterTime);
        }
    }

    /// <summary>
    /// Decodes <paramref name="count"/> marks. Returns null if there are too many, if they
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
            all[i] = new RevisionTime(reader.Int64(), reader.Int64(), reader.Int64());
            if (
                all[i].Revision <= last.Revision
                || all[i].Revision > newest
                || all[i].Date <= 0
                || all[i].ClusterTime < last.ClusterTime
            )
            {
                return null;
            }

            last = all[i];
        }

        return all;
    }

    public RevisionTime[] ToArray() => [.. marks];

    /// <summary>
    /// Notes the date and the cluster time of a new revision, in milliseconds. Writes of different members can overtake
    /// each other, so a date shortly before the last one counts as the last one.
    /// </summary>
    public void Add(long revision, long date, long clusterTime)
    {
        corrected = null;
        if (marks is [.., var last])
        {
            clusterTime = Math.Max(clusterTime, last.ClusterTime);
            date = AfterOvertaking(date, last);
            hasSteps |= date < last.Date;
            oldestDate = Math.Abs(date - last.Date) > Minute ? null : oldestDate;
            if (date == last.Date && clusterTime / Second == last.ClusterTime / Second)
            {
                marks[^1] = new RevisionTime(revision, date, clusterTime);
                return;
            }
        }

        marks.Add(new RevisionTime(revision, date, clusterTime));
        if (marks.Count > MaxMarks)
        {
            Thin(clusterTime);
        }
    }

    public void Compact(long revision)
    {
        marks.RemoveRange(0, CountWhile(marks, mark => mark.Revision < revision));
        ForgetLabels();
    }

    /// <summary>
    /// Returns the table for a reader that knows the present date and cluster time. They show that a clock was wrong,
    /// even if nothing was written since it was corrected. A date of 0 is not known.
    /// </summary>
    public RevisionTimes AsOf(long date, long clusterTime)
    {
        if (date == 0 || marks is not [.., var last] || (!hasSteps && AfterOvertaking(date, last) >= last.Date))
        {
            return this;
        }

        RevisionTime now = new(last.Revision, AfterOvertaking(date, last), Math.Max(clusterTime, last.ClusterTime));
        return new(DateSteps.Correct([.. marks, now])[..^1]);
    }

    /// <summary>Returns the newest revision that is known to have existed at a date, or 0 if there is none.</summary>
    public long RevisionAt(long date) =>
        CountWhile(Labels, mark => mark.Date <= date) is > 0 and int count ? marks[count - 1].Revision : 0;

    /// <summary>Returns the newest revision that is known to have existed at a cluster time in milliseconds, or 0.</summary>
    public long RevisionAtClusterTime(long time) =>
        CountWhile(marks, mark => mark.ClusterTime <= time) is > 0 and int count ? marks[count - 1].Revision : 0;

    /// <summary>
    /// Returns the first date at which a revision is known to have existed, or null if there is none.
    /// </summary>
    public long? DateOf(long revision) =>
        CountWhile(marks, mark => mark.Revision < revision) is int place && place < marks.Count
            ? Labels[place].Date
            : null;

    // No write is under way for a minute, so a date that is still earlier comes from a clock that was set back.
    private static long AfterOvertaking(long date, RevisionTime last) =>
        date < last.Date - Minute ? date : Math.Max(date, last.Date);

    private void ForgetLabels()
    {
        hasSteps = hasSteps && DateSteps.AreIn(marks);
        corrected = null;
        oldestDate = null;
    }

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
    /// its age at the cluster time <paramref name="now"/>. That leaves about 12,000 at most.
    /// </summary>
    private void Thin(long now)
    {
        Span<RevisionTime> all = CollectionsMarshal.AsSpan(marks);
        int kept = 0;
        for (int i = 0; i < all.Length; i++)
        {
            long step = StepAt(now - all[i].ClusterTime);
            if (i == all.Length - 1 || all[i].Date / step != all[i + 1].Date / step)
            {
                all[kept++] = all[i];
            }
        }

        // Dates that run far ahead of the cluster time can leave more. Then every other mark of the older half goes.
        marks.RemoveRange(kept, marks.Count - kept);
        if (kept > MaxMarks * 7 / 8)
        {
            RevisionTime[] fewer = [.. marks.Where((_, i) => i % 2 == 0 || i > MaxMarks / 2)];
            marks.Clear();
            marks.AddRange(fewer);
        }

        ForgetLabels();
    }

    /// <summary>
    /// Returns how many of the oldest dated revisions meet a condition, by binary search. Once false, the condition
    /// must stay false.
    /// </summary>
    private static int CountWhile(List<RevisionTime> marks, Func<RevisionTime, bool> holds) =>
        Bisection.First(0, marks.Count, (marks, holds), static (i, s) => !s.holds(s.marks[i]));
}
