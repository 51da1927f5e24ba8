using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Jobs.Tests;

/// <summary>The data of a job's descendants may be more than one write can delete.</summary>
internal sealed class LargeTreeTests
{
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.OwnStore)]
    public async Task The_data_of_a_job_is_deleted_however_large_its_tree_is()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        JobKeys keys = new("mail");
        string data = $"{JobKeys.Root}mail/data/1-2/";
        foreach (int[] part in Enumerable.Range(0, 220_000).Chunk(5000))
        {
            JobKeys.Folder steps = new(data + "children/3/steps/");
            await store.TransactAsync(new Transaction([], [.. part.Select(i => steps.Put($"{i}"))], []));
        }

        Transaction delete = new(
            [Conditions.Missing(keys.Ready["job"])],
            [new DeleteOperation(KeyRange.Prefix(data))],
            []
        );
        await Assert.ThatAsync(
            () => store.TransactAsync(delete),
            ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive)
        );
        await JobReads.RunnerOf(store, null)(SharedEntries.Together([delete, delete]), CancellationToken.None);
        Assert.That(store.Range(new RangeQuery(KeyRange.All) { CountOnly = true }).TotalCount, Is.Zero);
    }
}
