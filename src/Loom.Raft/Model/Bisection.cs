using System.Numerics;

namespace Loom.Raft;

/// <summary>A binary search over positions in a list, or over indexes of the log.</summary>
internal static class Bisection
{
    /// <summary>
    /// Returns the first number from <paramref name="low"/> on for which <paramref name="holds"/> is true, or
    /// <paramref name="end"/> if there is none before it. Once the condition is true, it must be true for all later
    /// numbers. The condition gets <paramref name="state"/> as an argument, so that it needs no closure.
    /// </summary>
    public static T First<T, TState>(T low, T end, TState state, Func<T, TState, bool> holds)
        where T : IBinaryInteger<T>
    {
        while (low < end)
        {
            T middle = low + ((end - low) >> 1);
            if (holds(middle, state))
            {
                end = middle;
            }
            else
            {
                low = middle + T.One;
            }
        }

        return low;
    }
}
