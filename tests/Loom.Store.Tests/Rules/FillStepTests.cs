using Loom.Core.Model;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Maintenance;
using Loom.Store.Mvcc;
using Loom.Store.Tests.Golden;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>
/// Goal: values that the leader has computed at any earlier time give the state that a read in apply gives (rule X7). Method:
/// two replicas apply the same random commands, and one gets each late step without its values.
/// </summary>
internal sealed class FillStepTests
{
    private static IEnumerable<int> Seeds => Enumerable.Range(1, 3 * TestRun.Rounds);

    [TestCaseSource(nameof(Seeds))]
    public void A_late_step_does_what_a_step_that_reads_does_or_nothing(int seed)
    {
        Random random = new(seed);
        using GoldenLog given = new();
        using GoldenLog reading = new();
        List<(IndexOperation Step, long DefinedAt)> made = [];
        Dictionary<string, BuildScan> scans = [];
        int filled = 0;
        for (int round = 0; round < 3000; round++)
        {
            CatalogIndex[] unbuilt = Array.FindAll(given.State.Catalog.All, one =>
                one is { IsBuilt: false, IsDropped: false }
            );
            if (random.Next(4) == 0 && unbuilt.Length > 0)
            {
                CatalogIndex index = unbuilt[random.Next(unbuilt.Length)];
                made.Add(
                    (BuildSteps.WithValues(index, given.State, random.Next(1, 6), ScanOf(index)), index.DefinedAt)
                );
            }
            else if (random.Next(4) == 0 && made.Count > 0)
            {
                (IndexOperation step, long definedAt) = made[^random.Next(1, Math.Min(made.Count, 4) + 1)];
                filled += Compare(step, definedAt) ? 1 : 0;
            }
            else if (IndexReplicaTests.Draw(random, given.State) is var command && !IsStep(command))
            {
                Assert.That(Apply(given, command), Is.EqualTo(Apply(reading, command)));
            }
        }

        Assert.That(filled, Is.GreaterThan(20));

        // A scan may be older than the definition, and may have had room for only a few records.
        BuildScan ScanOf(CatalogIndex index)
        {
            if (!scans.TryGetValue(index.Id, out BuildScan? scan) || random.Next(8) == 0)
            {
                scans[index.Id] = scan = new(index, given.State, maxBytes: random.Next(1, 1000), scan);
                _ = scan.ReadSlice(given.State);
            }

            return scan;
        }

        bool Compare(IndexOperation step, long definedAt)
        {
            long before = given.Revision;
            string result = Apply(given, Of(step));
            if (!given.Entries[^1].IsApplied)
            {
                Assert.That(
                    given.State.Catalog.Find(step.Map, step.Index.Span)!.DefinedAt,
                    Is.Not.EqualTo(definedAt),
                    result
                );
                Assert.That(given.Revision, Is.EqualTo(before));
                return false;
            }

            Assert.That(
                result,
                Is.EqualTo(Apply(reading, Of(step with { Action = IndexAction.Build, Text = default })))
            );
            return given.Revision > before;
        }

        static bool IsStep(Command command) =>
            command is TransactionCommand { Transaction.Success: [IndexOperation { Action: IndexAction.Build }] };
    }

    [Test]
    public void A_step_with_values_is_refused_below_its_level_and_from_a_caller()
    {
        using GoldenLog log = new();
        log.Add(RawIndexes.Tagged(new MapKeys("m").Record("1"u8), tags: 1));
        log.Add(RawIndexes.OfTags("m", "tags"));
        Command step = Of(BuildSteps.WithValues(log.State.Catalog.All[0], log.State, records: 1, scan: null));

        Assert.That(
            log.Apply(CommandWriter.Encode(step with { Level = FeatureLevel.Second })),
            Does.Contain("InvalidRequest")
        );
        Assert.That(Store.Rules.RequestChecks.CheckOfCaller(step), Is.Not.Null);
        Assert.That(Apply(log, step), Does.Contain("Applied"));
    }

    private static TransactionCommand Of(IndexOperation step) => new(new([], [step], []));

    /// <summary>Returns the outcome, and the hashes of the changes and of the state. Only the work may differ.</summary>
    private static string Apply(GoldenLog replica, Command command) =>
        string.Join(
            ' ',
            replica
                .Apply(CommandWriter.Encode(command with { Level = FeatureLevel.Third }))
                .Split(' ')
                .Where(word => !word.StartsWith("work=", StringComparison.Ordinal))
        );
}
