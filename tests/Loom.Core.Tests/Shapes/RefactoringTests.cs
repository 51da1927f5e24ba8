using System.Collections.Concurrent;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes;

/// <summary>Deploys each usual refactoring beside the old release, with random writes of both, and rolls it back (rule X8).</summary>
[OnEachStore]
internal sealed class RefactoringTests
{
    [TestCaseSource(typeof(Refactorings), nameof(Refactorings.All))]
    [Needs(Need.Memory)]
    [Category(Tier.Slow)]
    public async Task A_refactoring_keeps_each_value_or_is_refused_with_advice_that_works(Refactoring change)
    {
        await using SuiteStore test = new();
        Fleet fleet = new(test);
        await fleet.RunAsync(change.Old);
        if (change.Advice is not null)
        {
            IServer refused = change.New.Start(test.Store);
            Revision before = await test.Store.ReadBarrierAsync();
            foreach (
                Func<Task> call in (Func<Task>[])
                    [
                        () => refused.GetAsync(0),
                        () => refused.PutAsync(0, 0),
                        () => refused.StepAsync(0),
                        () => refused.CountAsync(0),
                    ]
            )
            {
                await Assert.ThatAsync(
                    () => call(),
                    ErrorCode.IsThrown(LoomErrorCode.ShapeMismatch).And.Message.Contains(change.Advice)
                );
            }

            Assert.That(await test.Store.ReadBarrierAsync(), Is.EqualTo(before));
        }

        IRelease next = change.Fixed ?? change.New;
        await fleet.RunAsync(change.Old, next);
        await fleet.RunAsync(next);
        await fleet.RunAsync(change.Old);
    }

    private sealed class Fleet(SuiteStore test)
    {
        private readonly Dictionary<int, int> acknowledged = [];
        private readonly ConcurrentDictionary<int, int> target = [];
        private readonly Random random = TestContext.CurrentContext.Random;

        /// <summary>Starts a new process of each release, lets them write, and compares all that they see.</summary>
        public async Task RunAsync(params IRelease[] releases)
        {
            IServer[] servers = Array.ConvertAll(releases, one => one.Start(test.StartProcess().Store));
            await Task.WhenAll(servers.Select(one => one.BuildIndexAsync()));
            using CancellationTokenSource stop = new();
            Task feeding = Task.WhenAll(servers.Select(one => one.FeedAsync(target, Options(), stop.Token)));
            for (int step = 0; step < 8; step++)
            {
                await WriteAsync(servers[step % servers.Length], random.Next(3));
                await Task.WhenAll(servers.Select(CompareAsync));
            }

            await AdvanceUntilAsync(() => IsFed() || (servers.Length == 1 && AsksForOption()));
            await stop.CancelAsync();
            await feeding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!IsFed())
            {
                await FollowAdviceAsync(servers[0]);
            }
        }

        private static SubscriptionOptions Options(bool ignoresUnknown = false) =>
            new()
            {
                RestartDelay = TimeSpan.FromMilliseconds(10),
                MaxRestartDelay = TimeSpan.FromMilliseconds(10),
                IgnoresUnknownProperties = ignoresUnknown,
            };

        private bool IsFed() => acknowledged.All(target.Contains);

        private bool AsksForOption() =>
            test.Store.Local()
                .Get<string>("loom/subscriptions/m/feed/.state")
                ?.Contains(nameof(SubscriptionOptions.IgnoresUnknownProperties), StringComparison.Ordinal) == true;

        /// <summary>No process is left that knows all stored members, so the subscription waits until it is told to go on.</summary>
        private async Task FollowAdviceAsync(IServer server)
        {
            using CancellationTokenSource stop = new();
            Task feeding = server.FeedAsync(target, Options(ignoresUnknown: true), stop.Token);
            await AdvanceUntilAsync(IsFed);
            await stop.CancelAsync();
            await feeding.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        /// <summary>Moves the clock, so that the lease of a process that has stopped ends.</summary>
        private Task AdvanceUntilAsync(Func<bool> condition) =>
            Wait.UntilAsync(async () =>
            {
                await test.AdvanceAsync(TimeSpan.FromSeconds(condition() ? 0 : 5));
                return condition();
            });

        private async Task WriteAsync(IServer server, int id)
        {
            bool updates = acknowledged.TryGetValue(id, out int old) && random.Next(3) > 0;
            acknowledged[id] = updates ? (old + 1) % 3 : random.Next(3);
            await (updates ? server.StepAsync(id) : server.PutAsync(id, acknowledged[id]));
        }

        private async Task CompareAsync(IServer server)
        {
            foreach ((int id, int number) in acknowledged)
            {
                Assert.That(await server.GetAsync(id), Is.EqualTo(number));
                Assert.That(
                    await server.CountAsync(number),
                    Is.EqualTo(acknowledged.Values.Count(one => one == number))
                );
            }
        }
    }
}
