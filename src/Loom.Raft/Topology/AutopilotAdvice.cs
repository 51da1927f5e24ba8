using System.Globalization;

namespace Loom.Raft.Topology;

/// <summary>
/// What the <see cref="Autopilot"/> advises the leader to do now, with an explanation for the operator.
/// </summary>
/// <param name="Change">The configuration to propose, or null if there is none.</param>
/// <param name="Reason">One or two sentences for the operator, even if there is nothing to do.</param>
internal sealed record AutopilotAdvice(Configuration? Change, string Reason)
{
    public static AutopilotAdvice Idle { get; } = new(null, "Nothing to do: every voter is heard.");

    public static string Names(IEnumerable<Member> members) =>
        CounterExample.Listed([.. members.Select(m => m.Name).Order(StringComparer.Ordinal)]);

    public static string Text(long nanoseconds)
    {
        long seconds = Math.Max(1, (nanoseconds + 500_000_000) / 1_000_000_000);
        return seconds < 120 ? string.Create(CultureInfo.InvariantCulture, $"{seconds} s")
            : seconds < 7200 ? string.Create(CultureInfo.InvariantCulture, $"{(seconds + 59) / 60} min")
            : string.Create(CultureInfo.InvariantCulture, $"{(seconds + 1800) / 3600} h");
    }
}
