namespace Loom.Bench.Wan;

/// <summary>The round trips between three datacenters, in ms: east-west, west-south, east-south.</summary>
internal sealed record Links(int[] Milliseconds)
{
    /// <summary>The leader of each cluster is in west, so that all clusters have the same distances.</summary>
    public const int Leader = 1;

    public int Farthest => Between(Leader, 0) > Between(Leader, 2) ? 0 : 2;

    public int Nearest => 2 - Farthest;

    public int Between(int one, int other) =>
        one == other ? 0
        : one + other == 1 ? Milliseconds[0]
        : one + other == 3 ? Milliseconds[1]
        : Milliseconds[2];
}
