using Loom.Server.Demo;
using Spectre.Console;

namespace Loom.Server.Tests.Demo;

/// <summary>While the demo finishes its jobs, a rate of zero would look like an outage.</summary>
internal sealed class DemoViewTests
{
    [Test]
    public void A_view_shows_rates_only_while_the_traffic_runs([Values] bool isTerminal, [Values] bool hasEnded)
    {
        DemoView picture = new()
        {
            Elapsed = TimeSpan.FromSeconds(20),
            Phase = "finishing jobs",
            Nodes = [.. DemoCluster.Datacenters.Select(name => new NodeView(name, name, IsRunning: true, null))],
            Applications = DemoCluster.Datacenters.ToDictionary(name => name),
            HasTrafficEnded = hasEnded,
        };
        using StringWriter output = new();

        if (isTerminal)
        {
            TerminalOf(output).Live(new Text("")).Start(context => new LiveView(context).Show(picture));
        }
        else
        {
            new PlainView(output).Show(picture);
        }

        Assert.That(output.ToString(), Does.Contain("20.0 s"));
        Assert.That(output.ToString(), hasEnded ? Does.Not.Contain("0/s") : Does.Contain("0/s"));
    }

    private static IAnsiConsole TerminalOf(TextWriter output)
    {
        IAnsiConsole terminal = AnsiConsole.Create(
            new() { Out = new AnsiConsoleOutput(output), Ansi = AnsiSupport.Yes }
        );
        terminal.Profile.Width = 160;
        terminal.Profile.Height = 50;
        return terminal;
    }
}
