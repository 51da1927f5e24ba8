using System.Numerics;

namespace Loom.Raft;

/// <summary>The binary search over places in a list, or over indexes of the log.</summary>
internal static class Bisection
{
    /// <summary>
    /// The first number from <paramref name="low"/> on for which the condition holds, or else <paramref name="end"/>.
    /// The condition must hold for all later numbers too. It gets <paramref name="state"/>, so it needs no closure.
    /// </summary>
    public static T First<T, TState>(T low, T end, TState state, Func<T, TState, bool> holds)
        where T : IBinaryInteger<T>
    {
        while (low < end)
        {
            T middle = low + ((end - low) >> 1);
            (low, end) = holds(middle, state) ? (low, middle) : (middle + T.One, end);
        }

        return low;
    }
}
