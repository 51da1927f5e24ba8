using Loom.AspNetCore.Dashboard;
using Microsoft.Extensions.Time.Testing;

namespace Loom.AspNetCore.Tests.Dashboard;

/// <summary>Goal: however many pages ask, the work runs once in its lifetime.</summary>
[TestFixture]
internal sealed class SharedResultTests
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    [Test]
    public async Task A_slow_run_serves_all_callers_and_its_lifetime_begins_at_its_end()
    {
        FakeTimeProvider time = new();
        TaskCompletionSource slow = new();
        int runs = 0;
        SharedResult<int> shared = new(
            async () =>
            {
                await slow.Task;
                return Interlocked.Increment(ref runs);
            },
            Lifetime,
            time
        );
        Task<int> left = shared.GetAsync(new CancellationToken(canceled: true));
        time.Advance(2 * Lifetime);
        Task<int> waiting = shared.GetAsync(CancellationToken.None);
        slow.SetResult();
        Assert.That((left.IsCanceled, await waiting), Is.EqualTo((true, 1)));

        time.Advance(Lifetime - TimeSpan.FromSeconds(1));
        Assert.That(await shared.GetAsync(CancellationToken.None), Is.EqualTo(1));
        time.Advance(TimeSpan.FromSeconds(1));
        Assert.That(await shared.GetAsync(CancellationToken.None), Is.EqualTo(2));
    }

    [Test]
    public async Task A_failure_is_not_repeated_sooner()
    {
        FakeTimeProvider time = new();
        int runs = 0;
        SharedResult<int> shared = new(() => throw new IOException($"run {++runs}"), Lifetime, time);
        async Task<string?> FailureAsync() =>
            (await Assert.ThrowsAsync<IOException>(() => shared.GetAsync(CancellationToken.None)))?.Message;
        Assert.That((await FailureAsync(), await FailureAsync()), Is.EqualTo(("run 1", "run 1")));
        time.Advance(Lifetime);
        Assert.That(await FailureAsync(), Is.EqualTo("run 2"));
    }
}
