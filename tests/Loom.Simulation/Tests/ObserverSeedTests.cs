using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using Loom.Simulation.Observers;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Seeds with observers. Each test also fails if too little has happened to them.</summary>
internal sealed class ObserverSeedTests
{
    [Test]
    [Category(Tier.Slow)]
    public void Observers_that_join_hang_and_die_break_no_promise()
    {
        SeedReport[] reports = new SeedReport[TestRun.IsThorough ? 200 : 30];
        Parallel.For(
            0,
            reports.Length,
            new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount },
            i => reports[i] = Simulation.Run(Swarm.FirstWithObservers + (ulong)i)
        );

        ObserverCoverage seen = Passed(reports);
        Assert.Multiple(() =>
        {
            Assert.That(seen.Calls, Is.GreaterThan(50 * reports.Length), "acknowledged calls through observers");
            Assert.That(seen.FencedWrites, Is.Positive, "writes of a lock's holder");
            Assert.That(seen.LeaseRounds, Is.Positive, "reads by a source's lease");
            Assert.That(seen.Hung, Is.Positive, "paused observers");
            Assert.That(seen.WrongStates, Is.Positive, "observers whose state went wrong");
            Assert.That(seen.SourcesLost, Is.GreaterThan(reports.Length), "lost sources");
            Assert.That(seen.SourceBehind, Is.Positive, "members that were behind their new observer");
            Assert.That(seen.SourceJumps, Is.Positive, "sources that installed a snapshot");
            Assert.That(seen.SourceRemoved, Is.Positive, "sources that were removed");
            Assert.That(seen.Overruns, Is.Positive, "overrun tails");
            Assert.That(seen.LaterSnapshots, Is.Positive, "snapshots in place of a state");
        });
    }

    [Test]
    [Category(Tier.Slow)]
    public void A_seed_with_observers_replays_exactly() =>
        Assert.That(
            Simulation.Run(Swarm.FirstWithObservers).TraceHash,
            Is.EqualTo(Simulation.Run(Swarm.FirstWithObservers).TraceHash)
        );

    [Test]
    [Category(Tier.Full)]
    public void Two_thousand_observers_break_no_promise()
    {
        ObserverCoverage seen = Passed([Simulation.Run(3_000_005, fleet: 2000)]);

        Assert.That(seen.Joined, Is.GreaterThan(2000), "observers, with those that took the place of another");
        Assert.That(seen.SourcesLost, Is.GreaterThan(1000), "lost sources");
    }

    private static ObserverCoverage Passed(SeedReport[] reports)
    {
        SeedReport? failed = reports.FirstOrDefault(report => report.Failure is not null);
        Assert.That(failed, Is.Null, () => Program.Describe(failed!));
        ObserverCoverage seen = new();
        Array.ForEach(reports, report => seen.Add(report.Coverage.Observers));
        return seen;
    }
}
