using System.Globalization;
using Loom.AspNetCore.Admin;
using Loom.Raft.Model;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Doctor;

/// <summary>
/// Finds clocks of members and observers that have a wrong date, run at a wrong rate, or were paused. One wrong clock
/// differs from all others, and each right one differs only from that one. So a member's date or rate counts as wrong
/// only if most of the members that have measured it say so.
/// </summary>
internal static class ClockRules
{
    private const double LimitMilliseconds = 1000;

    /// <summary>
    /// The difference in rate, in percent, above which a clock is reported. A healthy clock is far below it, and the
    /// operator still hears of a fault before it is dangerous.
    /// </summary>
    private const double UnusualPercent = 1;

    private const double PauseMemoryMilliseconds = 3_600_000;

    public static IEnumerable<Finding> Of(ClusterView cluster)
    {
        bool areOn = cluster.Examined.Any(one => one.Facts.ReadLeaseMilliseconds > 0);
        IEnumerable<Finding?> all =
        [
            .. cluster.Examined.Select(Date),
            .. cluster.Members.Select(member => Rate(member, cluster, areOn)),
            .. cluster.Members.Select(member => Pause(member, cluster, areOn)),
            .. from source in cluster.Examined
            let isRight = Rate(source.Member, cluster, areOn) is null
            from observer in source.Root.ObserverClocks
            from finding in OfObserver(observer, source.Name, isRight)
            select finding,
        ];
        return all.OfType<Finding>();
    }

    /// <summary>
    /// Returns how many milliseconds this member's clock is ahead of the other members' clocks, as a median. Returns
    /// null if no offset was measured.
    /// </summary>
    public static double? ClockAhead(MemberReport facts) =>
        Median(facts.Root!.Links.Select(link => -link.ClockOffsetMilliseconds).OfType<double>());

    private static Finding? Date(Examined one)
    {
        LinkReport[] measured = [.. one.Root.Links.Where(link => link.ClockOffsetMilliseconds is not null)];
        double[] far =
        [
            .. measured
                .Where(link =>
                    Math.Abs(link.ClockOffsetMilliseconds!.Value) - link.ClockErrorMilliseconds > LimitMilliseconds
                )
                .Select(link => -link.ClockOffsetMilliseconds!.Value),
        ];
        return 2 * far.Length > measured.Length && Median(far) is { } ahead
            ? Checks.ClockOffset.CriticalIf(
                one.Root.LacksDate,
                $"The clock of {one.Name} is {Distance(ahead)} {Words.Count(far.Length, "other member")}."
                    + (one.Root.LacksDate ? " No majority says which date is right, so jobs wait." : ""),
                one.Name
            )
            : null;
    }

    private static Finding? Rate(ExaminedMember member, ClusterView cluster, bool areOn)
    {
        LinkReport[] measured = [.. LinksTo(member, cluster).Where(link => link.ClockFasterPercent is not null)];

        // A right clock may lie between a fast one and a slow one. So only differences in one direction add up.
        LinkReport[] off = measured
            .Where(link => AtLeast(link) > UnusualPercent)
            .GroupBy(link => link.ClockFasterPercent > 0, (_, links) => links.ToArray())
            .MaxBy(links => links.Length)
            ?? [];
        if (2 * off.Length <= measured.Length)
        {
            return null;
        }

        LinkReport least = off.MinBy(AtLeast)!;
        bool isOutside = AtLeast(least) > ClockRate.MarginPercent;
        string seen =
            $"The clock of {member.Name} runs {Speed(least.ClockFasterPercent!.Value)} than that of {Words.Count(off.Length, "other member")}.";
        return areOn || isOutside
            ? Checks.ClockRate.CriticalIf(areOn && isOutside, seen, member.Name)
            : Checks.ClockRate.Note(seen, member.Name);
    }

    /// <summary>
    /// Returns a finding if another member has recently seen this member's clock stand still, and otherwise null. It is
    /// a warning if read leases are on (<paramref name="areOn"/>), and else a note. One witness is enough, because a
    /// member that has started since knows nothing of the pause.
    /// </summary>
    private static Finding? Pause(ExaminedMember member, ClusterView cluster, bool areOn)
    {
        if (
            LinksTo(member, cluster).Select(link => link.ClockPause).Where(IsRecent).MinBy(one => one!.AgeMilliseconds)
            is not { } pause
        )
        {
            return null;
        }

        string seen = $"The clock of {member.Name} {Stood(pause)}.";
        return areOn ? Checks.ClockPaused.Warning(seen, member.Name) : Checks.ClockPaused.Note(seen, member.Name);
    }

    /// <summary>
    /// Checks the date, rate and pauses of an observer's clock. Its rate is measured against only one member, so it is
    /// ignored if that member's own rate is wrong.
    /// </summary>
    private static IEnumerable<Finding> OfObserver(ObserverClockReport observer, string source, bool isSourceRight)
    {
        string clock = $"The clock of the observer {observer.Name}";
        if (Math.Abs(observer.AheadMilliseconds) > 2 * LimitMilliseconds)
        {
            yield return Checks.ClockOffset.Warning($"{clock} is {Distance(observer.AheadMilliseconds)} the cluster.");
        }

        double off = Math.Abs(observer.FasterPercent) - observer.FasterErrorPercent;
        if (isSourceRight && off > UnusualPercent)
        {
            string seen = $"{clock} runs {Speed(observer.FasterPercent)} than that of {source}.";
            yield return off > ClockRate.MarginPercent ? Checks.ClockRate.Warning(seen) : Checks.ClockRate.Note(seen);
        }

        if (IsRecent(observer.Pause))
        {
            yield return Checks.ClockPaused.Note($"{clock} {Stood(observer.Pause!)}.");
        }
    }

    private static IEnumerable<LinkReport> LinksTo(ExaminedMember member, ClusterView cluster) =>
        cluster.Examined.Select(other => other.LinkTo(member)).OfType<LinkReport>();

    private static bool IsRecent(PauseReport? pause) => pause?.AgeMilliseconds < PauseMemoryMilliseconds;

    private static double AtLeast(LinkReport link) =>
        Math.Abs(link.ClockFasterPercent!.Value) - link.ClockFasterErrorPercent;

    private static string Distance(double ahead) => $"{Words.Time(ahead)} {(ahead > 0 ? "ahead of" : "behind")}";

    private static string Speed(double faster) =>
        string.Create(CultureInfo.InvariantCulture, $"{Math.Abs(faster):0.#} % {(faster > 0 ? "faster" : "slower")}");

    private static string Stood(PauseReport pause) =>
        $"stood still for {Words.Time(pause.Milliseconds)}, {Words.Time(pause.AgeMilliseconds)} ago";

    /// <summary>
    /// Returns the value with the median magnitude, or null if there are no values. Of two in the middle, it takes the
    /// one nearer to zero.
    /// </summary>
    private static double? Median(IEnumerable<double> values) =>
        values.OrderBy(Math.Abs).ToArray() is { Length: > 0 } sorted ? sorted[(sorted.Length - 1) / 2] : null;
}
