namespace Loom.Jobs;

/// <summary>The branch that has ended first in a workflow's <c>RaceAsync</c>.</summary>
public record RaceWinner
{
    /// <summary>The position of the branch among those of the race, from 0.</summary>
    public required int Index { get; init; }
}

/// <summary>The branch that has ended first in a race whose branches all return the same type.</summary>
public sealed record RaceWinner<T> : RaceWinner
{
    /// <summary>What the branch has returned.</summary>
    public required T Value { get; init; }
}
