using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>Seeds with damaged records or logs, with wrong failure detectors, and with shared entries. The test also fails if too little has happened to them.</summary>
internal sealed class DamageSeedTests
{
    [Test]
    [Category(Tier.Slow)]
    public void Damage_on_all_members_at_once_loses_no_value()
    {
        SeedReport[] reports = new SeedReport[TestRun.IsThorough ? 200 : 20];
        Parallel.For(
            0,
            reports.Length,
            new ParallelOptions { MaxDegreeOfParallelism = Environment.ProcessorCount },
            i => reports[i] = Simulation.Run(Swarm.FirstWithSharedEntries + (ulong)i)
        );

        Assert.That(reports.Where(report => report.Failure is not null).Select(Program.Describe), Is.Empty);
        Coverage seen = new();
        Array.ForEach(reports, report => seen.Add(report.Coverage));
        Assert.Multiple(() =>
        {
            Assert.That(seen.Repaired, Is.GreaterThan(10 * reports.Length), "repaired records");
            Assert.That(seen.EntriesCopied, Is.Positive, "entries that a start took from other logs");
            Assert.That(seen.EntriesPatched, Is.Positive, "entries that a running member took");
            Assert.That(seen.FalseSuspicions, Is.GreaterThan(100 * reports.Length), "false suspicions");
            Assert.That(seen.SharedWrites, Is.GreaterThan(10 * reports.Length), "writes that joined another");
            Assert.That(seen.Additions, Is.GreaterThan(10 * reports.Length), "additions to the counter");
            Assert.That(seen.Grouped, Is.GreaterThan(10 * reports.Length), "transactions in groups");
            Assert.That(seen.PartialGroups, Is.Positive, "groups that were applied in part");
            Assert.That(seen.Stubs, Is.Positive, "values that a snapshot lacked");
            Assert.That(seen.DataPauses, Is.Positive, "entries that waited for a value");
        });
    }
}
