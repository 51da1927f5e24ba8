using System.CommandLine;
using Loom.Platform;

namespace Loom.Server.Cli;

/// <summary>An option that takes a duration. All of them read the same syntax, and refuse in the same words.</summary>
internal sealed class DurationOption : Option<string?>
{
    /// <summary>The longest whole number of days that a timer takes.</summary>
    private static readonly TimeSpan TimerLimit = TimeSpan.FromDays(24);

    /// <param name="name">With its dashes.</param>
    /// <param name="help">What it is for.</param>
    /// <param name="usual">The default, as a user writes it. Null: there is none.</param>
    public DurationOption(string name, string help, string? usual = null)
        : base(name)
    {
        HelpName = "duration";
        Description = help;
        DefaultValueFactory = usual is null ? null : _ => usual;
    }

    public TimeSpan Least { get; init; }

    public TimeSpan? Most { get; init; }

    /// <summary>Of an option with a default.</summary>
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
