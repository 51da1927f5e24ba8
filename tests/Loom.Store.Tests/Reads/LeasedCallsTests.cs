using System.Text;
using Loom.Core.Tests.Records;
using Loom.Raft;
using Loom.Raft.Model;
using Loom.Store.Commands;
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

        // The first cursor of a cluster is a write, which these tests must not count.
        await people.Map.ToPageAsync(1);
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
        RequireAsync(async () => await people.Map.ToPageAsync(1), waitsFor: LastRecord, notFor: "n");

    [Test]
    public Task A_query_by_an_index_waits_for_the_records_of_its_map() =>
        RequireAsync(
            async () => await people.Map.OrderBy(user => user.Age).ToPageAsync(1),
            waitsFor: LastRecord,
            notFor: "n"
        );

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

    [Test]
    public async Task With_prefixes_each_read_of_a_leased_map_is_local_and_each_other_read_asks_the_leader()
    {
        await people.Map.OrderBy(user => user.Age).ToPageAsync(1);
        await store.Cluster.ChangeSettingAsync("read-leases", "people/");
        KeyRange inside = KeyRange.Prefix("people/");
        RangeOperation[] both = [new(new RangeQuery(inside)), new(new RangeQuery(KeyRange.Single("n")))];
        Dictionary<string, Func<Task>> reads = new()
        {
            ["get"] = async () => await people.Map.GetAsync(30),
            ["many"] = async () => await people.Map.GetManyAsync([10, 20]),
            ["records"] = async () => await people.Map.ToPageAsync(2),
            ["index"] = async () => await people.Map.OrderBy(user => user.Age).ToPageAsync(2),
            ["range"] = async () => await store.RangeAsync(inside),
            ["other key"] = async () => await store.GetAsync("n"),
            ["wider range"] = async () => await store.RangeAsync(KeyRange.Prefix("people")),
            ["both"] = async () => await store.TransactAsync(new Transaction([], both, [])),
            ["etcd"] = async () => await store.RangeAsync(new RangeQuery(inside), ReadConsistency.WholeStore),
            ["barrier"] = async () => await store.ReadBarrierAsync(),
            ["leases"] = async () => await store.Leases.ListAsync(),
        };

        List<string> local = [];
        foreach ((string name, Func<Task> read) in reads)
        {
            if (!await WaitsAsync(read, written: "other", prefixes: "people/"))
            {
                local.Add(name);
            }
        }

        Assert.That(local, Is.EqualTo(["get", "many", "records", "index", "range"]));
        Assert.That(await WaitsAsync(reads["index"], LastRecord, prefixes: "people/"));
    }

    private async Task RequireAsync(Func<Task> read, string waitsFor, string notFor)
    {
        Assert.That(await WaitsAsync(read, waitsFor), $"it must wait for a write of {waitsFor}");
        Assert.That(await WaitsAsync(read, notFor), Is.False, $"it must not wait for a write of {notFor}");
    }

    private async Task<bool> WaitsAsync(Func<Task> read, string written, string prefixes = "")
    {
        byte[] put = CommandWriter.Encode(new PutCommand(new PutOperation(Encoding.UTF8.GetBytes(written), default)));
        long applied = node.Proposals;
        node.Lease = new(
            2,
            long.MaxValue,
            applied + 1,
            applied,
            new PendingEntry(applied + 1, isCommand: true, put, null)
        )
        {
            Scope = prefixes,
        };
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
