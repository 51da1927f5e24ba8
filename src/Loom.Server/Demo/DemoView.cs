using Loom.Store.Inspection;

namespace Loom.Server.Demo;

/// <summary>One replica, as the demo's view shows it.</summary>
internal sealed record NodeView(string Name, string Datacenter, bool IsRunning, MemberReport? Status);

/// <summary>Everything that a view shows at one moment.</summary>
internal sealed record DemoView
{
    public required TimeSpan Elapsed { get; init; }
    public required string Phase { get; init; }
    public required IReadOnlyList<NodeView> Nodes { get; init; }

    /// <summary>For each datacenter, the name of the node that its application calls.</summary>
    public required IReadOnlyDictionary<string, string> Applications { get; init; }

    /// <summary>The URL of the dashboard.</summary>
    public string Page { get; init; } = "";

    public long Acknowledged { get; init; }
    public double WritesPerSecond { get; init; }
    public double ReadsPerSecond { get; init; }
    public double LongestPauseMilliseconds { get; init; }

    public bool Paused { get; init; }

    /// <summary>Whether the demo has ended its traffic. A rate of zero is then no outage.</summary>
    public bool HasTrafficEnded { get; init; }

    public long MaxApplied => Nodes.Max(n => n.Status?.AppliedIndex ?? 0);
}

/// <summary>Where the demo shows what happens.</summary>
internal interface IDemoView
{
    void Event(string text);

    void Show(DemoView picture);
}
