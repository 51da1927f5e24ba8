using System.Diagnostics;
using System.Runtime.CompilerServices;
using NUnit.Framework;

namespace Loom.TestSupport;

/// <summary>Waits for a condition, long enough for the slowest machine. After that the test fails.</summary>
internal static class Wait
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public static Task UntilAsync(
        Func<bool> condition,
        [CallerArgumentExpression(nameof(condition))] string what = ""
    ) => UntilAsync(condition, () => what);

    public static Task UntilAsync(
        Func<Task<bool>> condition,
        [CallerArgumentExpression(nameof(condition))] string what = ""
    ) => UntilAsync(condition, holds => holds, _ => what);

    /// <summary>The message of a failure is made only then, so it can hold what processes have printed.</summary>
    public static Task UntilAsync(Func<bool> condition, Func<string> describe) =>
        UntilAsync(() => Task.FromResult(condition()), holds => holds, _ => describe());

    /// <summary>Returns the first good result. A failure shows the last one.</summary>
    public static async Task<T> UntilAsync<T>(Func<Task<T>> get, Func<T, bool> isGood, Func<T, string>? describe = null)
    {
        for (Stopwatch waited = Stopwatch.StartNew(); ; )
        {
            TimeSpan began = waited.Elapsed;
            T result = await get();
            if (isGood(result))
            {
                return result;
            }

            if (waited.Elapsed > Timeout)
            {
                Assert.Fail($"Waited in vain: {describe?.Invoke(result) ?? result?.ToString()}");
            }

            await Task.Delay(PauseAfter(waited.Elapsed, lastCheck: waited.Elapsed - began));
        }
    }

    /// <summary>Most waits are short, so the first pauses are too. A long wait must not take the cores from what it waits for.</summary>
    private static TimeSpan PauseAfter(TimeSpan waited, TimeSpan lastCheck)
    {
        double usual = Math.Min(2 + (waited.TotalMilliseconds / 50), 50);

        // A check that starts a program would keep a core busy. Its longer pause ends a wait at most a tenth later.
        double forCostlyCheck = Math.Min(6 * lastCheck.TotalMilliseconds, waited.TotalMilliseconds / 10);
        return TimeSpan.FromMilliseconds(Math.Clamp(forCostlyCheck, usual, 500));
    }
}
