namespace Loom.Server.Cli.Revert;

/// <summary>What a revert has seen of one counter of <c>NextIdAsync</c>. A counter that is missing has the number 0.</summary>
internal readonly record struct IdCounter
{
    /// <summary>The highest number that the counter has had.</summary>
    public long Highest => Math.Max(BeforeMistake, HighestSince);

    public long Now => Latest ?? 0;

    /// <summary>Whether it has risen through the same numbers twice. A process may then hold ids that are in use.</summary>
    public bool WasReused => HasRepeatedSince || FirstRoseFrom < BeforeMistake;

    /// <summary>Its number before the mistake. The revert may learn that only after it has seen the changes.</summary>
    public long BeforeMistake { get; init; }

    private long HighestSince { get; init; }

    private long? Latest { get; init; }

    private long? FirstRoseFrom { get; init; }

    private bool HasRepeatedSince { get; init; }

    public IdCounter AfterChangeTo(long number)
    {
        bool rises = number > Latest;
        return this with
        {
            HighestSince = Math.Max(HighestSince, number),
            Latest = number,
            FirstRoseFrom = FirstRoseFrom ?? (rises ? Latest : null),
            HasRepeatedSince = HasRepeatedSince || (rises && Latest < HighestSince),
        };
    }
}
