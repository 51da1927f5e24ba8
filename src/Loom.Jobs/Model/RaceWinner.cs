namespace Loom.Jobs;

/// <summary>The branch that has ended first in a workflow's <c>RaceAsync</c>.</summary>
/// <param name="index">The position of the branch among those of the race, from 0.</param>
public class RaceWinner(int index)
{
    /// <summary>The position of the branch among those of the race, from 0.</summary>
    public int Index => index;
}

/// <summary>The branch that has ended first in a race whose branches all return the same type.</summary>
/// <param name="index">The position of the branch among those of the race, from 0.</param>
/// <param name="value">What the branch has returned.</param>
public sealed class RaceWinner<T>(int index, T value) : RaceWinner(index)
{
    /// <summary>What the branch has returned.</summary>
    public T Value => value;
}
