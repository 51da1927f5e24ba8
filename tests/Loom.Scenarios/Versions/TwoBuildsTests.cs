using Loom.Scenarios.Typed;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Versions;

/// <summary>
/// The fault test of the typed layer, while its voters, observer, client and workers go from an earlier build of Loom to
/// this one, and back. The earlier build runs its own copy of <see cref="ApplicationProgram"/>.
/// </summary>
[Explicit(HowToRun)]
[Category(Category)]
[Category(Tier.Full)]
[NonParallelizable]
internal sealed class TwoBuildsTests
{
    public const string Category = "TwoBuilds";
    public const string HowToRun = "It needs a second build. Run: .ci/upgrade";

    public static string EarlierBuild =>
        Environment.GetEnvironmentVariable("LOOM_EARLIER_BUILD") ?? throw new InvalidOperationException(HowToRun);

    /// <summary>The folder of a node that has one more feature level, with a changed rule (.ci/next-rule.patch).</summary>
    public static string NextBuild =>
        Environment.GetEnvironmentVariable("LOOM_NEXT_BUILD") ?? throw new InvalidOperationException(HowToRun);

    [Test]
    public async Task An_upgrade_and_its_rollback_lose_nothing([Values] bool withFaults)
    {
        await using Fleet fleet = new();
        Array.ForEach(fleet.All, process => process.Build = EarlierBuild);
        await fleet.StartAsync();
        RunPlan plan = new("upgrade", RunPlan.AllWorkloads) { LeavesRoom = true, HasWorkers = true };
        await new IndexOperator(fleet.Witness, plan.MapOf(nameof(SignUps))).PrepareAsync();
        await using FleetRun run = new(fleet, plan);
        await run.StartAsync();

        // Both rolls start with the voters. So an old client and observer meet new members, and then the reverse.
        await RollAsync(fleet, run, "up", AppContext.BaseDirectory, withFaults);
        await RollAsync(fleet, run, "back", EarlierBuild, withFaults);

        await run.StopAsync();
        TestContext.Out.WriteLine(run.Summary());
        Assert.That(await run.CheckAsync(maxStall: TimeSpan.FromSeconds(20)), Is.Empty);
        Assert.That(
            fleet.All.SelectMany(process => process.Lines),
            Has.None.Contain("differs"),
            "a repair must not hide it"
        );
        if (!withFaults)
        {
            Assert.That(run.Calls.Where(call => call.HasFailed).Select(call => call.Error), Is.Empty);
        }
    }

    private static async Task RollAsync(Fleet fleet, FleetRun run, string name, string build, bool withFaults)
    {
        // One workflow sleeps through the whole roll, so only the other build can continue it.
        OrderWorkflows orders = new(fleet.Witness);
        await orders.StartAsync(name);
        await orders.UntilSuspendedAsync(name);

        foreach ((int position, ApplicationProcess process) in fleet.All.Index())
        {
            string[] running = [.. Enumerable.Range(0, 5).Select(number => $"{name}-{process.Name}-{number}")];
            await Task.WhenAll(running.Select(orders.StartAsync));
            process.Build = build;
            await run.StrikeAsync(withFaults ? FaultKind.Kill : FaultKind.Restart, process);
            await Task.WhenAll(running.Select(orders.ApproveAsync));
            if (withFaults && position < 2)
            {
                await run.StrikeAsync(position == 0 ? FaultKind.Cut : FaultKind.Pause, fleet.Voters[1]);
            }

            await Task.WhenAll(running.Select(id => orders.VerifyAsync(id)));
        }

        await orders.ApproveAsync(name);
        await orders.VerifyAsync(name);
    }
}
