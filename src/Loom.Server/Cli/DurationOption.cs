using System.CommandLine;
using Loom.Platform;

namespace Loom.Server.Cli;

/// <summary>
/// An option whose value is a duration. All such options accept the same syntax, and report a wrong value in the same
/// words.
/// </summary>
internal sealed class DurationOption : Option<string?>
{
    /// <summary>The max whole number of days that a .NET timer accepts.</summary>
    private static readonly TimeSpan TimerLimit = TimeSpan.FromDays(24);

    /// <summary>Creates a command-line option whose value is a duration.</summary>
    /// <param name="name">The option's name, with its dashes.</param>
    /// <param name="help">The option's description in the help.</param>
    /// <param name="usual">The default as a user would write it, or null if there is none.</param>
    public DurationOption(string name, string help, string? usual = null)
        : base(name)
    {
        HelpName = "duration";
        Description = help;
        DefaultValueFactory = usual is null ? null : _ => usual;
    }

    public TimeSpan Least { get; init; }

    public TimeSpan? Most { get; init; }

    /// <summary>Returns the given duration or the default. Call it only for an option that has a default.</summary>
    public TimeSpan Read(ParseResult parsed) => ReadIfGiven(parsed)!.Value;

    public TimeSpan? ReadIfGiven(ParseResult parsed)
    {
        if (parsed.GetValue(this) is not { } text)
        {
            return null;
        }

        TimeSpan most = Most ?? TimerLimit;
        TimeSpan? duration = GoDuration.Parse(text, TimeSpan.MaxValue.TotalMilliseconds / 2);
        return duration >= Least && duration <= most
            ? duration
            : throw CommandException.Usage(
                $"{Name} is '{text}'",
                duration is null && Most is null
                    ? "write a duration such as 5s"
                    : $"write a duration with its unit, from {Text(Least)} to {Text(most)}"
            );
    }

    private static string Text(TimeSpan bound) =>
        bound.Days > 0 && bound == TimeSpan.FromDays(bound.Days) ? $"{bound.Days}d" : GoDuration.Write(bound);
}
