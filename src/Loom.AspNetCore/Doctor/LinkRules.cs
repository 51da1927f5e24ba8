using Loom.AspNetCore.Admin;
using Loom.Store.Inspection;

namespace Loom.AspNetCore.Doctor;

/// <summary>Finds pairs of members whose network link is cut, works in one direction only, or is too slow.</summary>
internal static class LinkRules
{
    public static IEnumerable<Finding> Of(ClusterView cluster)
    {
        // The links of a member that is down would only repeat that finding.
        ExaminedMember[] running = [.. cluster.Members.Except(cluster.Down)];
        IEnumerable<Finding?> pairs =
            from at in Enumerable.Range(0, running.Length)
            from other in running.Skip(at + 1)
            select OfPair(running[at], other);
        return pairs.OfType<Finding>();
    }

    private static Finding? OfPair(ExaminedMember one, ExaminedMember other)
    {
        Side[] sides = [.. Side.Of(one, other), .. Side.Of(other, one)];
        if (sides.Length == 0)
        {
            return null;
        }

        if (sides.Any(side => side.Link is { IsConnected: true } or { HasAnswered: true }))
        {
            return Speed(sides, one.Name, other.Name);
        }

        Side[] failing = [.. sides.Where(side => side.Link.Problem is not null)];
        string why = string.Concat(
            failing.Select(side =>
                $" {side.From.Name} cannot connect to {side.To.Name}: {Words.Sentence(side.Link.Problem)}"
            )
        );
        return sides.Length == 2 && failing is [Side only]
            ? Checks.LinkOneWay.Warning(
                $"Only the direction from {only.To.Name} to {only.From.Name} works.{why}",
                one.Name,
                other.Name
            )
            : Checks.LinkCut.Warning($"{one.Name} and {other.Name} do not hear each other.{why}", one.Name, other.Name);
    }

    private static Finding? Speed(Side[] sides, string one, string other)
    {
        // The slower side counts, because something may delay only the connections that one of them dials.
        double? trip = sides.Max(side => side.Link.RoundTripMilliseconds);
        double timeout = sides.Min(side => side.From.Facts!.Root?.ElectionTimeoutMilliseconds) ?? double.MaxValue;
        return trip > timeout / 5
            ? Checks.LinkSlow.CriticalIf(
                trip > timeout / 2,
                $"A round trip between {one} and {other} takes {Words.Time(trip.Value)}. The election timeout is {Words.Time(timeout)}.",
                one,
                other
            )
            : null;
    }

    /// <summary>What one examined member reports about its link to another member.</summary>
    private sealed record Side(ExaminedMember From, ExaminedMember To, LinkReport Link)
    {
        public static IEnumerable<Side> Of(ExaminedMember from, ExaminedMember to) =>
            from.LinkTo(to) is { } link ? [new Side(from, to, link)] : [];
    }
}
