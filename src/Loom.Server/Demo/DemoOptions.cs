namespace Loom.Server.Demo;

/// <summary>Settings of <c>loom demo</c>.</summary>
internal sealed record DemoOptions
{
    /// <summary>
    /// How long the traffic runs, in seconds. The default is 12. It is at least 10, because otherwise a datacenter
    /// could not die and come back.
    /// </summary>
    public double Seconds { get; init; } = 12;

    /// <summary>
    /// The simulated round trips in ms: east-west, west-south and east-south. If it is empty, no delay is added.
    /// </summary>
    public IReadOnlyList<int> Wan { get; init; } = [];

    /// <summary>Whether the cluster keeps running after the audit.</summary>
    public bool Keep { get; init; }

    /// <summary>Whether standard output gets only one JSON object, at the end.</summary>
    public bool Json { get; init; }

    /// <summary>
    /// The first of twelve consecutive ports. With 0, the demo uses its default ports, or any free ones if those are
    /// taken.
    /// </summary>
    public int BasePort { get; init; }
}
