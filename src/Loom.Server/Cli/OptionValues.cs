using System.CommandLine;
using Loom.Raft.Options;

namespace Loom.Server.Cli;

/// <summary>Reads numbers and durations of options. A wrong one is a usage error.</summary>
internal static class OptionValues
{
    /// <summary>Null: it is not given.</summary>
    public static long? Positive(ParseResult parsed, Option<long?> option) =>
        parsed.GetValue(option) is <= 0 and long wrong
            ? throw CommandException.Usage($"{option.Name} is {wrong}", "write a number from 1 on")
            : parsed.GetValue(option);

    /// <summary>Null: it is not given.</summary>
    public static TimeSpan? Duration(ParseResult parsed, Option<string?> option) =>
        parsed.GetValue(option) is { } text
            ? GoDuration.Parse(text)
                ?? throw CommandException.Usage(
                    $"{option.Name} is '{text}'",
                    "write a duration such as 30s or 5m, of at most 596h"
                )
            : null;

    /// <summary>A time to live: seconds as etcdctl takes them, or a duration of whole seconds.</summary>
    public static long Seconds(string name, string text) =>
        GoDuration.Parse(text.All(char.IsAsciiDigit) ? text + "s" : text, longest: 9e12) is { TotalSeconds: >= 1 } time
        && time.Ticks % TimeSpan.TicksPerSecond == 0
            ? (long)time.TotalSeconds
            : throw CommandException.Usage(
                $"{name} is '{text}'",
                "write whole seconds from 1 to 9000000000, such as 60 or 5m"
            );
}
