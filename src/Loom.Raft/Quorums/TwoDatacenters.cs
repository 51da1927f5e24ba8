namespace Loom.Raft.Quorums;

/// <summary>
/// The rule of <see cref="PlacementGoal.TwoDatacenters"/>, by which a quorum must have voters in at least two
/// datacenters.
/// </summary>
internal static class TwoDatacenters
{
    /// <summary>
    /// The datacenter number of a leaving voter whose datacenter the configuration no longer names. It never counts as
    /// one of the two.
    /// </summary>
    public const int UnknownPlace = 0;

    /// <summary>
    /// Returns the largest value that voters in two different datacenters have reached. It is long.MinValue if all
    /// voters are in one datacenter, so that the goal can never be met, and long.MaxValue if there are no voters.
    /// </summary>
    /// <param name="voters">The positions of the voters.</param>
    /// <param name="datacenters">The number of each member's datacenter, by position.</param>
    /// <param name="values">One value for each member, by position.</param>
    public static long Reached(ReadOnlySpan<int> voters, ReadOnlySpan<int> datacenters, ReadOnlySpan<long> values)
    {
        if (voters.IsEmpty)
        {
            return long.MaxValue;
        }

        // Find the highest value, and the highest value outside the datacenter that has it.
        long best = long.MinValue;
        int bestDatacenter = -1;
        long second = long.MinValue;
        foreach (int voter in voters)
        {
            if (datacenters[voter] == UnknownPlace)
            {
                continue;
            }

            long value = values[voter];
            if (bestDatacenter < 0 || value > best)
            {
                if (bestDatacenter != datacenters[voter])
                {
                    second = best;
                }

                best = value;
                bestDatacenter = datacenters[voter];
            }
            else if (datacenters[voter] != bestDatacenter && value > second)
            {
                second = value;
            }
        }

        return second;
    }

    /// <summary>Returns whether the voters are in at least two known datacenters.</summary>
    public static bool CanBeReached(ReadOnlySpan<int> voters, ReadOnlySpan<int> datacenters)
    {
        int first = UnknownPlace;
        foreach (int voter in voters)
        {
            int datacenter = datacenters[voter];
            if (first != UnknownPlace && datacenter != UnknownPlace && datacenter != first)
            {
                return true;
            }

            if (first == UnknownPlace)
            {
                first = datacenter;
            }
        }

        return false;
    }
}
