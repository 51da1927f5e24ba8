namespace Loom.Store.State;

/// <summary>Corrects the dates of revisions around a moment at which the cluster's date was set back (rule T7).</summary>
/// <remarks>
/// Either the dates before such a step were ahead, or those after it were behind. The newest date counts as right,
/// because people name times by their present clock. A wrong date is replaced by the next right one, less the cluster
/// time between them. Cluster time is never faster than real time, so the result is never too early.
/// </remarks>
internal static class DateSteps
{
    public static bool AreIn(IReadOnlyList<RevisionTime> marks) =>
        marks.Zip(marks.Skip(1)).Any(pair => pair.Second.Date < pair.First.Date);

    /// <summary>Returns a copy of the marks in which the dates never fall.</summary>
    public static List<RevisionTime> Correct(List<RevisionTime> stored)
    {
        List<RevisionTime> marks = [.. stored];
        for (int i = 1; i < marks.Count; i++)
        {
            if (marks[i].Date < marks[i - 1].Date)
            {
                CorrectStep(marks, i);
            }
        }

        return marks;
    }

    private static void CorrectStep(List<RevisionTime> marks, int step)
    {
        long before = marks[step - 1].Date;
        RevisionTime after = marks[step];

        // If the date has made up for the step much sooner than time passes, it was behind and was set right again.
        int back = marks.FindIndex(step, mark => mark.Date >= before);
        if (back >= 0 && marks[back].ClusterTime - after.ClusterTime < (before - after.Date) / 2)
        {
            Derive(marks, step, back);
        }
        else
        {
            Derive(marks, marks.FindLastIndex(step - 1, mark => mark.Date <= after.Date) + 1, step);
        }
    }

    /// <summary>Dates the marks from <paramref name="first"/> on by the later mark <paramref name="right"/>.</summary>
    private static void Derive(List<RevisionTime> marks, int first, int right)
    {
        long earliest = first == 0 ? 1 : marks[first - 1].Date;
        for (int i = first; i < right; i++)
        {
            long elapsed = marks[right].ClusterTime - marks[i].ClusterTime;
            marks[i] = marks[i] with { Date = Math.Max(earliest, marks[right].Date - elapsed) };
        }
    }
}
