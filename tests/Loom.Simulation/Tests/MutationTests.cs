using Loom.Simulation.Cluster;
using Loom.Simulation.Engine;
using NUnit.Framework;

namespace Loom.Simulation.Tests;

/// <summary>
/// Proves the checkers: a product that breaks one rule must be caught. The seeds were found by <c>--mutations</c>
/// within 200 each.
/// </summary>
internal sealed class MutationTests
{
    // The checker "runaway" waits for 1.5 million steps. Seeds with observers are long, too.
    private static IEnumerable<TestCaseData> Simulated =>
        MutationTable
            .Read()
            .Where(line => line.Seed is not null)
            .Select(line =>
                line.By == "runaway" || line.Seed >= Swarm.FirstWithObservers
                    ? new TestCaseData(line).SetCategory(Tier.Slow)
                    : new(line)
            );

    [TestCaseSource(nameof(Simulated))]
    [Parallelizable(ParallelScope.All)]
    public void A_broken_rule_is_caught(MutationLine mutation)
    {
        SeedReport report = MutationTable.Run(mutation.Name, mutation.Seed!.Value);
        Assert.That(
            report.Failure,
            Is.Not.Null,
            $"{mutation.Name} survived seed {mutation.Seed}: search again with --mutations --only {mutation.Name}"
        );
    }

    [Test]
    public void Every_mutation_in_the_sources_has_its_proof() =>
        Assert.That(
            MutationTable.Read().Select(l => l.Name).Order(StringComparer.Ordinal),
            Is.EqualTo(MutationTable.InSources())
        );
}
