using System.Text;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
using Loom.Store.Tests.Records;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Reads;

/// <summary>
/// G7: each call of the library waits for the writes to its own keys. Method: the node has a lease with one write under
/// way, and no quorum. So each call that would wait fails, and each other one succeeds.
/// </summary>
[TestFixture]
internal sealed class LeasedCallsTests
{
    private LoomStore store = null!;
    private ImmediateNode node = null!;
    private People people = null!;

    private string LastRecord => store.RawKeys(people.Map.Layout.RecordPrefix)[^1];

    [SetUp]
    public async Task StartAsync()
    {
        store = ImmediateNode.OpenStore(out node);
        people = await People.FillAsync(store);
        await store.ReadBarrierAsync();
    }

    [TearDown]
    public async Task StopAsync() => await store.DisposeAsync();

    [Test]
    public Task A_get_waits_only_for_its_key() =>
        RequireAsync(async () => await store.GetAsync("b"), waitsFor: "b", notFor: "ba");

    [Test]
    public Task A_range_waits_also_for_keys_behind_its_limit() =>
        RequireAsync(
            async () => await store.RangeAsync(new RangeQuery(KeyRange.Prefix("n")) { Limit = 1 }),
            waitsFor: "nz",
            notFor: "o"
        );

    [Test]
    public Task A_transaction_that_only_reads_waits_only_for_its_keys() =>
        RequireAsync(
            async () =>
                await store.TransactAsync(
                    new Transaction([], [new RangeOperation(new RangeQuery(KeyRange.Single("b")))], [])
                ),
            waitsFor: "b",
            notFor: "ba"
        );

    [Test]
    public Task The_first_page_of_a_query_waits_for_the_keys_of_the_last_one() =>
        RequireAsync(async () => await people.Map.All().ToPageAsync(1), waitsFor: LastRecord, notFor: "n");

    [Test]
    public Task A_query_by_an_index_waits_for_the_records_of_its_map() =>
        RequireAsync(async () => await people.ByAge.All().ToPageAsync(1), waitsFor: LastRecord, notFor: "n");

    [Test]
    public async Task A_barrier_waits_for_a_write_to_any_key() =>
        Assert.That(await WaitsAsync(async () => await store.ReadBarrierAsync(), "other"));

    [Test]
    public async Task A_read_without_a_lease_asks_the_leader_and_succeeds()
    {
        int barriers = 0;
        node.Fault = isWrite =>
        {
            barriers += isWrite ? 0 : 1;
            return null;
        };
        Assert.That(await store.GetAsync("n"), Is.Not.Null);
        Assert.That(barriers, Is.EqualTo(1));
    }

    private async Task RequireAsync(Func<Task> read, string waitsFor, string notFor)
    {
        Assert.That(await WaitsAsync(read, waitsFor), $"it must wait for a write of {waitsFor}");
        Assert.That(await WaitsAsync(read, notFor), Is.False, $"it must not wait for a write of {notFor}");
    }

    private async Task<bool> WaitsAsync(Func<Task> read, string written)
    {
        byte[] put = CommandWriter.Encode(new PutCommand(new PutOperation(Encoding.UTF8.GetBytes(written), default)));
        long applied = node.Proposals;
        node.Lease = new(
            2,
            long.MaxValue,
            applied + 1,
            applied,
            new PendingEntry(applied + 1, isCommand: true, put, null)
        );
        node.Fault = _ => new RaftException(RaftErrorCode.NoQuorum, "no quorum");
        try
        {
            await read();
            return false;
        }
        catch (LoomException refused) when (refused.Code == LoomErrorCode.NoQuorum)
        {
            return true;
        }
    }
}
