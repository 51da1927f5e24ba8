using System.Runtime.CompilerServices;
using NUnit.Framework;

namespace Loom.Page.Tests.Support;

/// <summary>Waits for a condition, long enough for the slowest machine.</summary>
internal static class Wait
{
    public static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    public static async Task UntilAsync(
        Func<Task<bool>> condition,
        [CallerArgumentExpression(nameof(condition))] string what = ""
    )
    {
        long until = Environment.TickCount64 + (long)Timeout.TotalMilliseconds;
        while (!await condition())
        {
            Assert.That(Environment.TickCount64, Is.LessThan(until), what);
            await Task.Delay(50);
        }
    }
}
