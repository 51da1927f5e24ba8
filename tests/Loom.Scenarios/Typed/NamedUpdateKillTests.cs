using System.Globalization;
using Loom.Scenarios.Processes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Typed;

/// <summary>
/// Goal: an update with a name changes each record once and loses no other write, although two processes start it, and the
/// one that runs it is killed twice.
/// </summary>
public sealed class NamedUpdateKillTests
{
    public const string Role = "updater";

    private const int Records = 20_000;
    private const long Raise = 1_000_000;

    [Test]
    [Category(Tier.Full)]
    public async Task Each_record_is_changed_once_through_two_kills()
    {
        using ProcessCluster cluster = await Clusters.OneAsync([]);
        await using LoomClient client = Probes.ClientOf(cluster.Members);
        LoomMap<int, long> numbers = client.Map<int, long>("numbers");
        await numbers.LoadAsync(Enumerable.Range(0, Records).Select(key => (long)key), number => (int)number);
        using CancellationTokenSource stop = new();
        Task<long[]> increments = IncrementAsync(numbers, stop.Token);
        using WatchedProcess first = new();
        using WatchedProcess second = new();
        WatchedProcess[] starters = [first, second];
        Array.ForEach(starters, Start);

        // The first kill leaves the work to the process that waits. After the second, the killed one starts again.
        WatchedProcess killed = await KillRunnerAsync(afterKey: Records / 4);
        WatchedProcess survivor = await KillRunnerAsync(afterKey: Records / 2);
        Assert.That(survivor, Is.Not.SameAs(killed));
        Assert.That(await numbers.GetAsync(Records - 1), Is.LessThan(Raise), "The kills came before the end.");
        Array.ForEach(starters, Start);

        foreach (WatchedProcess starter in starters)
        {
            Assert.That(await starter.WaitForExitAsync(), Is.Zero, starter.Tail());
            Assert.That(starter.Tail(), Does.Contain($"changed {Records}"));
        }

        await stop.CancelAsync();
        long[] added = await increments;
        Assert.That(added.Sum(), Is.Positive);
        Assert.That(
            await numbers.ToListAsync(),
            Is.EqualTo(Enumerable.Range(0, Records).Select(key => key + Raise + added[key]))
        );

        void Start(WatchedProcess process) =>
            process.Start("dotnet", typeof(HolderProgram).Assembly.Location, Role, cluster.Members[0].ClientUrl);

        async Task<WatchedProcess> KillRunnerAsync(int afterKey)
        {
            await cluster.UntilAsync(() => Task.FromResult(starters.Any(one => LastKeyOf(one) > afterKey)));
            WatchedProcess runner = starters.Where(one => one.IsRunning).MaxBy(LastKeyOf)!;
            runner.Kill();
            return runner;
        }
    }

    /// <summary>Runs in a process of its own. It prints some of the keys that its function gets.</summary>
    internal static async Task RunUpdaterAsync(string url)
    {
        await using LoomClient client = new(new LoomClientOptions { Endpoints = [url], FollowMembers = false });
        long changed = await client.Map<int, long>("numbers").UpdateInStepsAsync(Change, name: "raise");
        await Console.Out.WriteLineAsync($"changed {changed}");

        static long Change(int key, long old)
        {
            if (key % 100 == 0)
            {
                // The pause lets other writes and the kills fall inside a step.
                Console.WriteLine($"key {key}");
                Thread.Sleep(20);
            }

            return old + Raise;
        }
    }

    private static int LastKeyOf(WatchedProcess process) =>
        process.Lines.LastOrDefault(line => line.StartsWith("key ", StringComparison.Ordinal)) is { } last
            ? int.Parse(last["key ".Length..], CultureInfo.InvariantCulture)
            : -1;

    private static async Task<long[]> IncrementAsync(LoomMap<int, long> numbers, CancellationToken stop)
    {
        long[] added = new long[Records];
        while (!stop.IsCancellationRequested)
        {
            int key = Random.Shared.Next(Records);
            await numbers.UpdateAsync(key, old => old + 1, CancellationToken.None);
            added[key]++;
        }

        return added;
    }
}
