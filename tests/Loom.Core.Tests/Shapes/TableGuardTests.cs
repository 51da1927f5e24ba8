using System.Text;
using Loom.Core.Model;
using Loom.Core.Shapes;
using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using NUnit.Framework.Constraints;
using static Loom.TestSupport.RawTables;

namespace Loom.Core.Tests.Shapes;

/// <summary>The store lets only a writer with a condition on a table's key change its rows (rule X10).</summary>
[OnEachStore]
internal sealed class TableGuardTests
{
    private static readonly MapShape Table = Shape("integer", ["Id:Int32"]);

    private static EqualConstraint<WriteOutcome> IsRefused(string table) =>
        ErrorCode
            .IsThrown(LoomErrorCode.TableWriteRefused)
            .And.Message.Contains($"'{table}'")
            .And.Message.Contains("Nothing was applied")
            .And.Message.Contains("EnsureDeleted")
            .And.Property(nameof(LoomException.Outcome))
            .EqualTo(WriteOutcome.NotApplied);

    [Test]
    public async Task A_row_is_written_only_under_a_condition_on_its_table()
    {
        await using SuiteStore test = new();
        ILoomStore store = test.Store;
        await store.DefineTableAsync("db/A", Table);
        await store.DefineTableAsync("db/B", Table);
        PutOperation a = PutRow("db/A", 1, "{}");
        PutOperation b = PutRow("db/B", 1, "{}");
        Transaction ofA = new([Permit("db/A")], [a], []);
        Compare onRange = Conditions.Version(KeyRange.Prefix("db/A/.table")) > -1;

        await Assert.ThatAsync(() => store.PutAsync(a), IsRefused("db/A"));
        await Assert.ThatAsync(() => store.DeleteAsync(DeleteRow("db/A", 1)), IsRefused("db/A"));
        await Assert.ThatAsync(() => store.DeleteAsync(KeyRange.All), IsRefused("db/A"));
        await Assert.ThatAsync(() => store.TransactAsync(new([onRange], [a], [])), IsRefused("db/A"));
        await Assert.ThatAsync(() => store.TransactAsync(ofA with { Failure = [b] }), IsRefused("db/B"));

        // A condition covers what is nested in its transaction, but no other transaction of its group.
        Transaction group = TransactionGroup.Of([ofA, new([], [PutRow("db/A", 2, "{}")], [])]);
        await Assert.ThatAsync(() => store.TransactAsync(group), IsRefused("db/A"));
        Assert.That((await store.RangeAsync(new RangeQuery(KeyRange.Prefix("db/")))).TotalCount, Is.EqualTo(2));

        await store.TransactAsync(TransactionGroup.Of([ofA, new([Permit("db/B")], [b], [])]));
        await store.TransactAsync(
            new([Permit("db/B")], [new NestedOperation(ofA), new NestedOperation(new([], [b], []))], [])
        );
        await store.PutAsync(PutRow("db/Ab", 1, "{}"));
        await store.PutAsync("db/A/.seeds/1", "seed");

        await store.DropShapeAsync("db/A");
        await Assert.ThatAsync(() => store.DeleteAsync(KeyRange.Prefix("db/")), IsRefused("db/B"));
        await store.DropShapeAsync("db/B");
        Assert.That((await store.DeleteAsync(KeyRange.Prefix("db/"))).DeletedCount, Is.EqualTo(6));
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.TestStore)]
    public async Task A_range_is_refused_exactly_if_it_overlaps_a_table_without_a_condition()
    {
        await using SuiteStore test = new();

        // The records of "A-" sort before those of "A", although its name sorts behind.
        string[] tables = ["d/A", "d/A-", "d/AB", "e/A"];
        foreach (string table in tables)
        {
            await test.Store.DefineTableAsync(table, Table);
        }

        string[] suffixes = ["", "/", "/r", "/r/", "/r/5", "/r0", "/~"];
        string[] bounds = ["\0", "z", .. from table in tables from suffix in suffixes select table + suffix];
        Random random = new(1);
        foreach (string start in bounds)
        {
            foreach (string end in bounds.Append(""))
            {
                KeyRange range = new(Encoding.UTF8.GetBytes(start), Encoding.UTF8.GetBytes(end));
                string[] permitted = [.. tables.Where(_ => random.Next(2) == 0)];
                Transaction delete = new([.. permitted.Select(Permit)], [new DeleteOperation(range)], []);
                bool overlaps =
                    !range.IsEmpty() && tables.Except(permitted).Any(one => range.Overlaps(new MapKeys(one).Records));
                await Assert.ThatAsync(
                    () => test.Store.TransactAsync(delete),
                    overlaps ? ErrorCode.IsThrown(LoomErrorCode.TableWriteRefused) : Throws.Nothing,
                    $"{start} to {end}"
                );
            }
        }
    }

    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.TestStore)]
    public async Task A_large_commit_passes_among_hundreds_of_tables()
    {
        await using SuiteStore test = new();
        for (int i = 0; i < 300; i++)
        {
            await test.Store.DefineTableAsync($"db/T{i}", Table);
        }

        Operation[] puts = [.. Enumerable.Range(0, 20_000).Select(i => PutRow($"db/T{i % 300}", i, "{}"))];
        Assert.That((await test.Store.SaveRowsAsync(puts)).Succeeded, Is.True);
    }

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_member_that_is_behind_goes_by_the_newest_catalog()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        byte[] shape = Table.Write();

        // After its start, it does not know the table yet.
        ApplyAtNextBarrier(StoredShape.Replace(new("db/A"), old: default, shape));
        await Assert.ThatAsync(() => store.PutAsync(PutRow("db/A", 1, "{}")), IsRefused("db/A"));

        // From then on, a write that passes needs no barrier.
        ApplyAtNextBarrier(StoredShape.Replace(new("db/A"), shape, next: default));
        await store.SaveRowsAsync(PutRow("db/A", 1, "{}"));
        await store.PutAsync(PutRow("db/B", 1, "{}"));
        Assert.That(node.Awaited, Is.Not.Null);

        // It still knows a table that is gone.
        Assert.That((await store.DeleteAsync(KeyRange.Prefix("db/"))).DeletedCount, Is.EqualTo(2));

        // This node applies a write before the call returns.
        void ApplyAtNextBarrier(Transaction missed) =>
            node.Awaited = index =>
            {
                node.Awaited = null;
                Assert.That(store.TransactAsync(missed).IsCompletedSuccessfully, Is.True);
            };
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Only_the_shape_of_a_table_counts_as_one()
    {
        MapShape ordinary = Shape("integer", ["Table:object", "\"Table\"{:any"]) with { Table = null };
        Assert.That(StoredShape.IsOfTable(ordinary.Write()), Is.False);
        Assert.That(StoredShape.IsOfTable(Table.Write()), Is.True);
        Assert.That(ordinary.MergeInto(Table)!.Table, Is.SameAs(Table.Table));
        Assert.That(Table.MergeInto(ordinary)!.Table, Is.SameAs(Table.Table));
    }
}
