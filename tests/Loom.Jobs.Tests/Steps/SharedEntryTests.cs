using Loom.TestNodes;
using NUnit.Framework;

namespace Loom.Jobs.Tests.Steps;

[OnEachStore]
public sealed class SharedEntryTests
{
    /// <summary>As when a parent cancels a child that the same worker parks. Both in one entry would lose the cancel.</summary>
    [Test]
    public async Task Of_two_changes_of_one_job_that_wait_together_only_one_holds()
    {
        await using SuiteStore test = new();
        byte[] key = "job"u8.ToArray();
        Compare unchanged = Conditions.ModRevision(key) == await test.Store.PutAsync(key, key);
        SharedEntries shared = new(JobReads.RunnerOf(test.Store, null));

        TransactionResult[] results = await Task.WhenAll(
            Enumerable
                .Range(0, 50)
                .Select(_ => shared.RunAsync(new([unchanged], [new DeleteOperation(KeyRange.Single(key))], [])))
        );

        Assert.That(results.Count(result => result.Succeeded), Is.EqualTo(1));
    }
}
