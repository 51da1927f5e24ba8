using System.CommandLine;
using Loom.Platform;

namespace Loom.Server.Cli;

/// <summary>Parses option values that are numbers or TTLs. A wrong value is a usage error.</summary>
internal static class OptionValues
{
    /// <summary>Returns the value of an option that must be at least 1, or null if the option is not given.</summary>
    public static long? Positive(ParseResult parsed, Option<long?> option) =>
        parsed.GetValue(option) is <= 0 and long wrong
            ? throw CommandException.Usage($"{option.Name} is {wrong}", "write a number from 1 on")
            : parsed.GetValue(option);

    /// <summary>
    /// Parses a duration of whole seconds, and returns the seconds. As in etcdctl, a number without a unit means
    /// seconds.
    /// </summary>
    public static long Seconds(string name, string text) =>
        GoDuration.Parse(text.All(char.IsAsciiDigit) ? text + "s" : text, longest: 9e12) is { TotalSeconds: >= 1 } time
        && time.Ticks % TimeSpan.TicksPerSecond == 0
            ? (long)time.TotalSeconds
            : throw CommandException.Usage(
                $"{name} is '{text}'",
                "write a duration of whole seconds, such as 60s or 5m, from 1s to 9000000000s"
            );
}
