using System.Globalization;
using Loom.TestSupport;

namespace Loom.EntityFrameworkCore.Tests.Differential;

internal static class Draws
{
    public static T Pick<T>(this Random random, IEnumerable<T> items)
    {
        T[] all = [.. items];
        return all[random.Next(all.Length)];
    }

    public static bool OneIn(this Random random, int count) => random.Next(count) == 0;

    /// <summary>The seeds of a run. LOOM_SEEDS=7 or LOOM_SEEDS=100-200 chooses others.</summary>
    public static IEnumerable<int> Seeds(int plain)
    {
        if (Environment.GetEnvironmentVariable("LOOM_SEEDS") is not { Length: > 0 } given)
        {
            return Enumerable.Range(1, TestRun.IsThorough ? 4 * plain * TestRun.Rounds : plain);
        }

        int[] ends = Array.ConvertAll(given.Split('-'), one => int.Parse(one, CultureInfo.InvariantCulture));
        return Enumerable.Range(ends[0], ends[^1] - ends[0] + 1);
    }
}
