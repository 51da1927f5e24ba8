using System.CommandLine;
using System.Globalization;
using Loom.Server.Demo;
using Loom.Server.Errors;

namespace Loom.Server.Cli;

/// <summary><c>loom demo</c>: its options; what it does is in Demo/.</summary>
internal static class DemoCommand
{
    private const double MinSeconds = 10;

    public static Command Create(CommandContext context)
    {
        Option<double> seconds = new("--seconds")
        {
            DefaultValueFactory = _ => 30,
            Description = "how long traffic runs; at least 10",
        };
        Option<string?> wan = new("--wan")
        {
            HelpName = "EW,WS,ES",
            Description = "round trips in ms between east-west, west-south, east-south, e.g. 20,40,80",
        };
        Option<bool> keep = new("--keep") { Description = "leave the cluster running after the audit" };
        Option<bool> json = new("--json")
        {
            Description = "one JSON object on standard output at the end, nothing else there",
        };
        Option<int> basePort = new("--base-port") { Description = "first of twelve consecutive ports" };
        Command command = new(
            "demo",
            "Start three datacenters, run traffic, kill one, and audit that nothing was lost"
        );
        command.AddOptions(seconds, wan, keep, json, basePort);
        command.SetAction(
            async (parsed, _) =>
            {
                try
                {
                    DemoOptions options = new()
                    {
                        Seconds = parsed.GetValue(seconds),
                        Wan = RoundTrips(parsed.GetValue(wan)),
                        Keep = parsed.GetValue(keep),
                        Json = parsed.GetValue(json),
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
        if (!(options.Seconds is >= MinSeconds and <= 86_400))
        {
            throw CommandException.Usage(
                "--seconds is out of range: a datacenter could not die and come back",
                "write --seconds 10 or more, up to 86400"
            );
        }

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
                int.TryParse(p, NumberStyles.None, CultureInfo.InvariantCulture, out int n) && n <= 1000 ? n : -1
            ),
        ];
        return numbers.Length == 3 && !numbers.Contains(-1)
            ? numbers
            : throw CommandException.Usage(
                $"--wan is '{text}'",
                "write three round trips in ms, at most 1000, e.g. --wan 20,40,80"
            );
    }
}
