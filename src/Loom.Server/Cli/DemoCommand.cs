using System.CommandLine;
using Loom.Platform;
using Loom.Server.Demo;
using Loom.Server.Errors;

namespace Loom.Server.Cli;

/// <summary>Defines <c>loom demo</c> and parses its options. <see cref="DemoProgram"/> runs the demo.</summary>
internal static class DemoCommand
{
    private const double MinSeconds = 10;

    public static Command Create(CommandContext context)
    {
        DurationOption length = new("--for", "how long traffic runs; at least 10s", "12s")
        {
            Least = TimeSpan.FromSeconds(MinSeconds),
            Most = TimeSpan.FromDays(1),
        };
        Command command = new(
            "demo",
            "Start three datacenters, run traffic, kill one, and audit that nothing was lost"
        );
        command.Add(length);
        Option<string?> wan = command.Option<string?>(
            "--wan",
            "round trips between east-west, west-south, east-south, e.g. 20ms,40ms,80ms",
            helpName: "EW,WS,ES"
        );
        Option<bool> keep = command.Flag("--keep", "leave the cluster running after the audit");
        Option<int> basePort = command.Option<int>("--base-port", "first of twelve consecutive ports");
        command.SetAction(
            async (parsed, _) =>
            {
                try
                {
                    DemoOptions options = new()
                    {
                        Seconds = length.Read(parsed).TotalSeconds,
                        Wan = RoundTrips(parsed.GetValue(wan)),
                        Keep = parsed.GetValue(keep),
                        Json = parsed.GetValue<string?>("--output") is "json" or "jsonl",
                        BasePort = parsed.GetValue(basePort),
                    };
                    Check(options);
                    return await DemoProgram.RunAsync(options);
                }
                catch (CommandException exception)
                {
                    ErrorText.Write(context.Error, exception.Message, exception.Fix);
                    return exception.ExitCode;
                }
            }
        );
        return command;
    }

    private static void Check(DemoOptions options)
    {
        if (options.BasePort is < 0 or > 65_535 - 12)
        {
            throw CommandException.Usage(
                "--base-port leaves no room for twelve ports",
                "write a port from 1024 to 65523"
            );
        }
    }

    private static int[] RoundTrips(string? text)
    {
        if (string.IsNullOrEmpty(text))
        {
            return [];
        }

        string[] parts = text.Split(',');
        int[] numbers =
        [
            .. parts.Select(p =>
                GoDuration.Parse(p.All(char.IsAsciiDigit) ? p + "ms" : p, longest: 1000) is { } time
                    ? (int)time.TotalMilliseconds
                    : -1
            ),
        ];
        return numbers.Length == 3 && !numbers.Contains(-1)
            ? numbers
            : throw CommandException.Usage(
                $"--wan is '{text}'",
                "write three round trips of at most 1s, e.g. --wan 20ms,40ms,80ms"
            );
    }
}
