using Loom.TestNodes;
using static Loom.Client.Tests.Support.Steps;
using static Loom.LowLevel.Conditions;

namespace Loom.Client.Tests.Contract;

/// <summary>Goal: keys, transactions, watches and leases give the same results and errors on each kind of store.</summary>
[OnEachStore(QuickOnClient = true)]
internal sealed class KeyContractTests : ContractFixture
{
    [TestCase(99, 0)]
    [TestCase(-1, 0)]
    [TestCase(0, 99)]
    [TestCase(0, -1)]
    public async Task An_unknown_condition_is_refused(int target, int relation)
    {
        Compare unknown = new(All, (CompareTarget)target, (CompareOperator)relation);
        Transaction write = new([unknown], [new PutOperation(Key("a"), default)], []);

        LoomException? refusal = await Assert.CatchAsync<LoomException>(() => Store.TransactAsync(write));

        Assert.That(refusal!.Code, Is.EqualTo(LoomErrorCode.FeatureNotSupported));
        Assert.That(await ShowAllAsync(), Is.Empty);
    }

    [Test]
    public async Task A_put_is_read_back_at_once_with_each_consistency()
    {
        Assert.That(await Store.GetAsync(Key("a")), Is.Null);
        Revision first = await PutAsync("a", "1");
        PutResult second = await Store.PutAsync(new PutOperation(Key("a"), Bytes("2")) { IncludePrevious = true });

        Assert.That((Show(second.Previous), second.WasConfirmedByRetry), Is.EqualTo(("a=1", false)));
        ReadConsistency[] all =
        [
            ReadConsistency.Local,
            ReadConsistency.AtLeast(second.Revision),
            ReadConsistency.Bounded(TimeSpan.FromMinutes(1)),
            ReadConsistency.Linearizable,
        ];
        foreach (ReadConsistency consistency in all)
        {
            KeyValue pair = (await Store.GetAsync(Key("a"), consistency))!;
            Assert.That(
                (Show(pair), pair.CreateRevision, pair.ModRevision, pair.Version),
                Is.EqualTo(("a=2", first, second.Revision, 2L))
            );
        }

        Assert.That(await Store.ReadBarrierAsync(), Is.GreaterThanOrEqualTo(second.Revision));
    }

    [Test]
    public async Task Of_concurrent_writes_of_one_key_the_one_with_the_highest_revision_stays()
    {
        Revision[] revisions = await Task.WhenAll(Enumerable.Range(1, 20).Select(i => PutAsync("a", $"{i}")));

        Assert.That(revisions, Is.Unique);
        Assert.That(await ShowAllAsync(), Is.EqualTo($"a={Array.IndexOf(revisions, revisions.Max()) + 1}"));
    }

    [Test]
    public async Task A_range_is_limited_sorted_filtered_counted_and_read_in_the_past()
    {
        await PutAsync("b", "3");
        Revision past = await PutAsync("a", "2");
        Revision last = await PutAsync("c", "1");
        RangeQuery all = new(All);

        RangeResult limited = await Store.RangeAsync(all with { Limit = 2 });
        Assert.That((limited.KeyValues.Count, limited.HasMore, limited.TotalCount), Is.EqualTo((2, true, 3L)));
        Assert.That(limited.Revision, Is.GreaterThanOrEqualTo(last));
        Assert.That(
            await ShowAllAsync(all with { SortTarget = SortTarget.Value, SortOrder = SortOrder.Descend }),
            Is.EqualTo("b=3 a=2 c=1")
        );
        Assert.That(await ShowAllAsync(all with { KeysOnly = true, MinModRevision = past }), Is.EqualTo("a= c="));
        Assert.That(await ShowAllAsync(all with { MaxCreateRevision = past }), Is.EqualTo("a=2 b=3"));
        Assert.That(await ShowAllAsync(all with { Revision = past }), Is.EqualTo("a=2 b=3"));
        Assert.That(await ShowAllAsync(all with { CountOnly = true }), Is.Empty);
    }

    [Test]
    public async Task A_delete_counts_its_keys_and_returns_their_values()
    {
        await Task.WhenAll(PutAsync("a", "1"), PutAsync("b", "2"));

        DeleteResult deleted = await Store.DeleteAsync(new DeleteOperation(All) { IncludePrevious = true });

        Assert.That(deleted.DeletedCount, Is.EqualTo(2));
        Assert.That(deleted.Previous.Select(Show), Is.EqualTo(["a=1", "b=2"]));
        Assert.That((await Store.DeleteAsync(All)).DeletedCount, Is.Zero);
    }

    [Test]
    public async Task A_transaction_takes_one_branch_and_returns_a_result_for_each_operation()
    {
        Revision at = await PutAsync("a", "1");
        Transaction inner = new([Missing(Key("a"))], [], [new PutOperation(Key("b"), Bytes("2"))]);

        TransactionResult taken = await Store.TransactAsync(t =>
            t.When(Value(Key("a")) == "1")
                .When(ModRevision(Key("a")) == at)
                .When(Lease(Key("a")) == 0)
                .Add(new NestedOperation(inner))
                .AddRead(KeyRange.Single(Key("b")))
        );
        TransactionResult other = await Store.TransactAsync(t =>
            t.When(Conditions.Version(Key("a")) > 1).Delete(All).Otherwise().AddRead(KeyRange.Single(Key("a")))
        );
        TransactionResult read = await Store.TransactAsync(t =>
            t.When(CreateRevision(Key("a")) < at.Next).AddRead(KeyRange.Single(Key("b")))
        );

        TransactionResult nested = (TransactionResult)taken.Results[0];
        Assert.That((taken.Succeeded, nested.Succeeded, nested.Revision), Is.EqualTo((true, false, taken.Revision)));
        Assert.That(Show(((RangeResult)taken.Results[1]).KeyValues.Single()), Is.EqualTo("b=2"));
        Assert.That(
            (other.Succeeded, Show(((RangeResult)other.Results.Single()).KeyValues.Single())),
            Is.EqualTo((false, "a=1"))
        );
        Assert.That(
            (read.Succeeded, Show(((RangeResult)read.Results.Single()).KeyValues.Single())),
            Is.EqualTo((true, "b=2"))
        );
    }

    [Test]
    public async Task Each_refusal_has_its_code_and_changes_nothing()
    {
        Revision at = await PutAsync("a", new string('x', 2000));
        RangeQuery all = new(All);

        await RefusedAsync(LoomErrorCode.EmptyKey, async () => await Store.PutAsync(Bytes(""), Bytes("1")));
        await RefusedAsync(LoomErrorCode.RequestTooLarge, async () =>
            await Store.PutAsync(Key("b"), new byte[1700_000])
        );
        await RefusedAsync(LoomErrorCode.RequestTooLarge, async () =>
            await Store.PutAsync(Key("b"), new byte[5 << 20])
        );
        await RefusedAsync(LoomErrorCode.LeaseNotFound, async () =>
            await Store.PutAsync(Key("b"), Bytes("1"), lease: new LeaseId(7))
        );
        await RefusedAsync(LoomErrorCode.KeyNotFound, async () =>
            await Store.PutAsync(new PutOperation(Key("b"), default) { KeepValue = true })
        );
        await RefusedAsync(LoomErrorCode.DuplicateKey, async () =>
            await Store.TransactAsync(
                new([], [new PutOperation(Key("b"), Bytes("1")), new PutOperation(Key("b"), Bytes("2"))], [])
            )
        );
        await RefusedAsync(LoomErrorCode.TooManyOperations, async () =>
            await Store.TransactAsync(
                new Transaction(
                    [],
                    [.. Enumerable.Range(0, 50_001).Select(i => new PutOperation(Key($"{i}"), default))],
                    []
                )
            )
        );
        await RefusedAsync(LoomErrorCode.FutureRevision, () =>
            ShowAllAsync(all with { Revision = new Revision(at.Number + 1_000_000) })
        );
        await RefusedAsync(LoomErrorCode.ResponseTooLarge, () => ShowAllAsync(all with { MaxBytes = 100 }));
        await Assert.ThatAsync(
            async () => await Store.PutAsync(Key("b"), Bytes("1"), new CancellationToken(true)),
            Throws.InstanceOf<OperationCanceledException>()
        );

        Assert.That((await Store.RangeAsync(all)).TotalCount, Is.EqualTo(1));
    }

    [Test]
    public async Task A_watch_has_each_change_after_its_call_once_and_in_order()
    {
        Revision before = await PutAsync("a", "0");
        IAsyncEnumerable<WatchBatch> watch = Store.WatchAsync(new WatchQuery(All) { IncludePrevious = true });
        await PutAsync("a", "1");
        Revision both = await Store.CommitAsync(t =>
        {
            t.Delete(Key("a"));
            t.Put(Key("b"), Bytes("2"));
        });

        List<WatchEvent> events = await FirstAsync(Events(watch), 3);
        List<WatchEvent> deletes = await FirstAsync(
            Events(Store.WatchAsync(new WatchQuery(All) { From = before, IncludePuts = false })),
            1
        );

        Assert.That(
            events.Select(one => $"{one.Kind} {Show(one.KeyValue)} {Show(one.Previous)}"),
            Is.EqualTo(["Put a=1 a=0", "Delete a= a=1", "Put b=2 none"])
        );
        Assert.That((deletes[0].Kind, deletes[0].KeyValue.ModRevision), Is.EqualTo((WatchEventKind.Delete, both)));
    }

    [Test]
    public async Task A_cancelled_watch_ends()
    {
        using CancellationTokenSource stop = new();
        Task reading = FirstAsync(Store.WatchAsync(All, stop.Token), 1);
        await stop.CancelAsync();

        await Assert.ThatAsync(() => reading, Throws.InstanceOf<OperationCanceledException>());
    }

    [Test]
    public async Task Compaction_ends_reads_and_watches_of_the_past()
    {
        Revision old = await PutAsync("a", "1");
        Revision now = await PutAsync("a", "2");

        await CompactAsync(now);

        await RefusedAsync(LoomErrorCode.Compacted, () => ShowAllAsync(new RangeQuery(All) { Revision = old }));
        await RefusedAsync(LoomErrorCode.Compacted, async () => await CompactAsync(old));
        await Assert.ThatAsync(
            () => FirstAsync(Store.WatchAsync(All, old), 1),
            Throws
                .InstanceOf<WatchCompactedException>()
                .With.Property(nameof(WatchCompactedException.CompactRevision))
                .EqualTo(now)
        );
    }

    [Test]
    public async Task A_lease_is_granted_renewed_listed_and_takes_its_keys_with_it()
    {
        TimeSpan hour = TimeSpan.FromHours(1);
        LeaseGrant lease = await Store.Leases.GrantAsync(hour);
        await Store.PutAsync(Key("a"), Bytes("1"), lease.Id);

        LeaseState state = await Store.Leases.GetAsync(lease.Id, includeKeys: true);
        Assert.That(
            (lease.TimeToLive, state.Exists, state.TimeToLive, Text(state.Keys.Single())),
            Is.EqualTo((hour, true, hour, Prefix + "a"))
        );
        Assert.That(state.Remaining, Is.GreaterThan(TimeSpan.Zero).And.LessThanOrEqualTo(hour));
        Assert.That((await Store.Leases.KeepAliveAsync(lease.Id)).TimeToLive, Is.EqualTo(hour));
        Assert.That((await Store.Leases.ListAsync()).Ids, Does.Contain(lease.Id));
        await RefusedAsync(LoomErrorCode.LeaseExists, async () => await Store.Leases.GrantAsync(hour, lease.Id));

        await Store.Leases.RevokeAsync(lease.Id);

        Assert.That(await ShowAllAsync(), Is.Empty);
        Assert.That((await Store.Leases.GetAsync(lease.Id)).Exists, Is.False);
        Assert.That((await Store.Leases.KeepAliveAsync(lease.Id)).TimeToLive, Is.EqualTo(TimeSpan.Zero));
        await RefusedAsync(LoomErrorCode.LeaseNotFound, async () => await Store.Leases.RevokeAsync(lease.Id));
    }

    private async Task<Revision> PutAsync(string name, string value) => await Store.PutAsync(Key(name), Bytes(value));

    private Task<Revision> CompactAsync(Revision to) =>
        Store is LoomClient client ? client.CompactAsync(to) : ((ILoomReplica)Store).Maintenance.CompactAsync(to);
}
