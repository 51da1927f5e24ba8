using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>A hook that ignores its token does not keep its worker alive.</summary>
internal sealed class RunningHooksTests
{
    [Test]
    public async Task TheStopEndsBesideAHookThatNeverEndsAndOneThatWaitsForItsPlace()
    {
        using CancellationTokenSource stop = new();
        RunningHooks hooks = new(most: 1, TimeSpan.FromMilliseconds(1), stop.Token);
        Task draining = hooks.DrainAsync();
        await hooks.StartAsync(static _ => new TaskCompletionSource().Task, default);
        Task waiting = hooks.StartAsync(static _ => Task.CompletedTask, default);
        Assert.That((draining.IsCompleted, waiting.IsCompleted), Is.EqualTo((false, false)));

        await stop.CancelAsync();

        await Task.WhenAll(draining, waiting).WaitAsync(Wait.Timeout);
    }
}
