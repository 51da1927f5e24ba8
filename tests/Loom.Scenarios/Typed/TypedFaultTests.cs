using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Typed;

/// <summary>
/// The fault test of the typed layer (rules X1 to X7, and X9), in real processes with each kind of store. The seeded faults show
/// that the workloads meet each anomaly, and that the checker finds it. It measures stalls, so it runs alone.
/// </summary>
[Category(Tier.Slow)]
[NonParallelizable]
public sealed class TypedFaultTests
{
    /// <summary>Far more than a failover takes on a busy machine, and less than the 30 s after which a commit gives up.</summary>
    private static readonly TimeSpan MaxStall = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan MaxStallOfPause = TimeSpan.FromSeconds(3);

    private Fleet fleet = null!;

    [OneTimeSetUp]
    public Task StartAsync()
    {
        fleet = new Fleet();
        return fleet.StartAsync();
    }

    [OneTimeTearDown]
    public async Task StopAsync() => await fleet.DisposeAsync();

    [Test]
    public async Task Transactions_are_strictly_serializable_and_go_on_under_kills_pauses_and_cuts()
    {
        RunPlan plan = new("faults", RunPlan.AllWorkloads) { LeavesRoom = true };
        IndexOperator indexes = new(fleet.Witness, plan.MapOf(nameof(SignUps)));
        await indexes.PrepareAsync();
        await using ScriptWriters scripts = new(fleet, plan.MapOf(nameof(SignUps)));
        await using FleetRun run = new(fleet, plan);
        scripts.Start();
        await run.StartAsync();
        for (int round = 0; round < TestRun.Rounds; round++)
        {
            foreach (FaultKind fault in (FaultKind[])[FaultKind.Kill, FaultKind.Pause, FaultKind.Cut])
            {
                await indexes.RollBackAsync();
                await run.StrikeAsync(fault, await VoterAsync(leads: true));

                // In three rounds, each fault meets each kind of store.
                ApplicationProcess[] others = [fleet.Client, await VoterAsync(leads: false), fleet.Observer];
                await run.StrikeAsync(fault, others[((int)fault + round) % others.Length]);
            }
        }

        await fleet.UntilAsync(() => run.Calls.Count() >= 1000, "there are enough calls to check");
        await fleet.UntilAsync(() => run.Calls.Count(call => call.FollowedOthers) >= 50, "groups have formed");
        await fleet.UntilAsync(() => scripts.HaveSeenAllOutcomes, "each script has written, and was refused");
        await scripts.StopAsync();
        await run.StopAsync();

        TestContext.Out.WriteLine(run.Summary());
        Assert.That(await run.CheckAsync(MaxStall), Is.Empty);
        Assert.That(scripts.Found, Is.Empty);
    }

    [Test]
    [Category(Tier.Full)]
    public async Task Two_hundred_short_pauses_under_a_hot_record_fail_no_call()
    {
        Random random = TestContext.CurrentContext.Random;
        await using FleetRun run = new(fleet, new RunPlan("pauses", [nameof(Transfers)]));
        await run.StartAsync();
        for (int pause = 0; pause < 200; pause++)
        {
            ApplicationProcess victim = fleet.All[random.Next(fleet.All.Length)];
            await run.StutterAsync(victim, TimeSpan.FromMilliseconds(random.Next(500, 1000)));
        }

        await run.StopAsync();

        TestContext.Out.WriteLine($"200 pauses: {run.Summary()}");
        Assert.That(await run.CheckAsync(MaxStallOfPause), Is.Empty);
        Assert.That(run.Calls.Where(call => call.HasFailed).Select(call => call.Error), Is.Empty);
    }

    [TestCase(nameof(Anomaly.LostUpdate), nameof(RandomTransactions))]
    [TestCase(nameof(Anomaly.WriteSkew), nameof(RandomTransactions))]
    [TestCase(nameof(Anomaly.Phantom), nameof(RandomTransactions))]
    [TestCase(nameof(Anomaly.LostWrite), nameof(Transfers))]
    [TestCase(nameof(Anomaly.AppliedTwice), nameof(Transfers))]
    [TestCase(nameof(Anomaly.FailedButApplied), nameof(Transfers))]
    [TestCase(nameof(Anomaly.WrongState), nameof(Transfers))]
    [TestCase(nameof(Anomaly.Duplicate), nameof(SignUps))]
    [Category(Tier.Full)]
    public async Task The_checker_finds_a_seeded_fault(string anomaly, string workload)
    {
        Anomaly seeded = Enum.Parse<Anomaly>(anomaly);
        await using FleetRun run = new(fleet, new RunPlan(anomaly, [workload], seeded));
        await run.StartAsync();

        List<Finding> found = await Wait.UntilAsync(
            () => run.CheckAsync(MaxStall),
            all => all.Exists(one => one.Kind == seeded),
            _ => run.Summary()
        );

        TestContext.Out.WriteLine(found.First(one => one.Kind == seeded));
    }

    [Test]
    [Category(Tier.Full)]
    public async Task The_checker_finds_a_stall_of_one_process_although_all_data_is_right()
    {
        await using FleetRun run = new(fleet, new RunPlan("stall", [nameof(Transfers)]));
        await run.StartAsync();

        await run.StutterAsync(fleet.Observer, 1.1 * MaxStallOfPause);
        await run.StopAsync();

        Assert.That((await run.CheckAsync(MaxStallOfPause)).Select(one => one.Kind), Is.EqualTo([Anomaly.Stall]));
    }

    private async Task<ApplicationProcess> VoterAsync(bool leads)
    {
        ApplicationProcess? found = null;
        await fleet.UntilAsync(
            () => (found = Array.Find(fleet.Voters, voter => voter.Leads == leads)) is not null,
            "one voter leads"
        );
        return found!;
    }
}
