namespace Loom.Bench.Wide;

/// <summary>One who takes turns in a <see cref="Match"/>.</summary>
/// <param name="Side">The interface that it calls.</param>
/// <param name="IsEarlierBuild">True if it runs the build that <c>--before</c> names.</param>
internal readonly record struct Contestant(Side Side, bool IsEarlierBuild = false)
{
    public string Label => IsEarlierBuild ? $"{Side.Label}, before" : Side.Label;
}
