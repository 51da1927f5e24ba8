using System.Globalization;
using Loom.Raft;
using Spectre.Console;

namespace Loom.Server.Demo;

/// <summary>
/// The live view on a terminal, with a card for each datacenter, the totals, the last events, and the keys to press.
/// </summary>
internal sealed class LiveView(LiveDisplayContext context) : IDemoView
{
    private const int EventsShown = 6;
    private readonly Queue<string> events = new();

    public void Event(string text)
    {
        lock (events)
        {
            events.Enqueue(text);
            while (events.Count > EventsShown)
            {
                events.Dequeue();
            }
        }
    }

    // The columns have fixed widths, so that the view does not jump. Three cards side by side fit into 150 columns.
    private static readonly (string Heading, int Width)[] Columns =
    [
        ("", 6),
        ("role", 9),
        ("term", 4),
        ("commit", 6),
        ("applied", 7),
        ("lag", 3),
        ("rtt", 4),
    ];

    public void Show(DemoView picture)
    {
        Grid cards = new();
        foreach (string _ in DemoCluster.Datacenters)
        {
            cards.AddColumn(new GridColumn().NoWrap());
        }

        cards.AddRow([.. DemoCluster.Datacenters.Select((d, i) => Card(picture, d, i + 1))]);
        context.UpdateTarget(new Rows(cards, Totals(picture), Events(), Keys(picture)));
        context.Refresh();
    }

    private static Panel Card(DemoView picture, string datacenter, int key)
    {
        NodeView[] nodes = [.. picture.Nodes.Where(n => n.Datacenter == datacenter)];
        bool up = nodes.All(n => n.IsRunning);
        Table table = new() { Border = TableBorder.None, ShowHeaders = true };
        foreach ((string heading, int width) in Columns)
        {
            table.AddColumn(
                new TableColumn(new Markup("[grey]" + heading + "[/]"))
                {
                    Width = width,
                    Padding = new Padding(0, 0, 1, 0),
                }.NoWrap()
            );
        }

        foreach (NodeView node in nodes)
        {
            table.AddRow(Row(picture, node));
        }

        string application = picture.Applications.TryGetValue(datacenter, out string? at) ? at : "";
        table.Caption = new TableTitle($"application talks to {application}");
        return new Panel(table)
        {
            Header = new PanelHeader($" {key} {datacenter} {(up ? "" : "DOWN ")}"),
            BorderStyle = new Style(up ? Color.Green : Color.Red),
        };
    }

    private static Markup[] Row(DemoView picture, NodeView node)
    {
        if (node.Status is not { } status)
        {
            return
            [
                new(node.Name),
                new(node.IsRunning ? "[yellow]starting[/]" : "[red]dead[/]"),
                new(""),
                new(""),
                new(""),
                new(""),
                new(""),
            ];
        }

        double rtt = status
            .Members.Where(m => m.Id != status.MemberId && m.RttMilliseconds > 0)
            .Select(m => m.RttMilliseconds ?? 0)
            .DefaultIfEmpty(0)
            .Min();
        string role =
            status.Role == ReplicaRoleText.Of(ReplicaRole.Leader)
                ? "[bold green]leader[/]"
                : Markup.Escape(status.Role);
        return
        [
            new(node.Name),
            new(role),
            new(Number(status.Term)),
            new(Number(status.CommitIndex)),
            new(Number(status.AppliedIndex)),
            new(Number(Math.Max(0, picture.MaxApplied - status.AppliedIndex))),
            new(rtt.ToString("0.0", CultureInfo.InvariantCulture)),
        ];
    }

    private static Markup Totals(DemoView picture)
    {
        string rates = picture.HasTrafficEnded
            ? "the traffic has ended"
            : FormattableString.Invariant(
                $"writes [bold]{picture.WritesPerSecond:0}/s[/]  local reads [bold]{picture.ReadsPerSecond:0}/s[/]"
            );
        return new(
            string.Create(
                CultureInfo.InvariantCulture,
                $"{picture.Elapsed.TotalSeconds, 5:0.0} s  [bold]{Markup.Escape(picture.Phase)}[/]{(picture.Paused ? "  [yellow]paused[/]" : "")}\n{rates}  acknowledged [bold]{picture.Acknowledged}[/]  longest pause [bold]{picture.LongestPauseMilliseconds:0} ms[/]  lost writes [bold](audit at the end)[/]"
            )
        );
    }

    private Markup Events()
    {
        lock (events)
        {
            return new Markup("[grey]" + Markup.Escape(string.Join('\n', events)) + "[/]");
        }
    }

    private static Markup Keys(DemoView picture) =>
        new(
            $"keys: [bold]1 2 3[/] kill or revive a datacenter  [bold]p[/] {(picture.Paused ? "go on" : "pause")}  [bold]q[/] quit\npage: [bold]{Markup.Escape(picture.Page)}[/]"
        );

    private static string Number(long value) => value.ToString(CultureInfo.InvariantCulture);
}
