using System.Globalization;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Scenarios.Drills;

/// <summary>
/// Disasters on real processes, with two clients under load. An <see cref="Operator"/> does only what Loom advises, until the
/// doctor is content. Then all is audited. LOOM_DRILLS=FIRST-LAST runs other seeds.
/// </summary>
[Parallelizable(ParallelScope.All)]
[Category(Tier.Slow)]
public sealed class DrillTests
{
    /// <summary>The seed in which two of three members lose their disks. A plain run has only this drill.</summary>
    private const int LostMajority = 1;

    private static IEnumerable<int> Seeds =>
        Environment
            .GetEnvironmentVariable("LOOM_DRILLS")
            ?.Split('-')
            .Select(one => int.Parse(one, CultureInfo.InvariantCulture))
            .ToArray()
            is [int first, int last]
            ? Enumerable.Range(first, last - first + 1)
        : TestRun.IsThorough ? Enumerable.Range(0, Disasters.Kinds + 8)
        : [LostMajority];

    [TestCaseSource(nameof(Seeds))]
    public async Task The_advice_of_Loom_leads_back_to_a_cluster_with_all_that_had_a_copy(int seed)
    {
        await using Site site = new(Disasters.IsSick(seed));
        try
        {
            await site.StartAsync();
            Disasters disasters = new(site, seed);
            await disasters.PrepareAsync();
            await using ProbeAudit probes = new(site.Cluster);
            await disasters.StrikeAsync();
            await new Operator(site).WorkAsync();
            await site.Clients.AuditWritesAsync(site.Cluster, withObserver: false);

            // No member can know of an observer before it has dialed. A write through it or a refusal shows that it has.
            await site.UntilObserverHasDialedAsync();
            await new Operator(site).WorkAsync();
            await site.Clients.UntilWritesAsync();
            await site.Clients.AuditWritesAsync(site.Cluster, withObserver: true);
            await site.Clients.AuditWatchesAsync();
            Assert.That(probes.Lies, Is.Empty);
        }
        catch (Exception e) when (e is not IgnoreException)
        {
            site.Note($"the drill has failed\n{site.Cluster.Outputs()}\n== observer\n{site.Observer.Tail()}");
            throw;
        }
        finally
        {
            await TestContext.Out.WriteLineAsync(site.Journal);
        }
    }
}
