using System.Text;
using Loom.Core.Model;
using Loom.Raft;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Reads;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>What becomes of work that exceeds a budget (rule S12). Long keys reach it with few writes.</summary>
internal sealed class WorkBudgetTests
{
    private static readonly KeyRange Keys = KeyRange.Prefix("k/");
    private static readonly Compare AllKeysExist = new(Keys, CompareTarget.Mod, CompareOperator.Greater, 0);
    private static readonly LeaseId Lease = new(7);

    [Test]
    public async Task A_write_beyond_its_first_budget_is_sent_again_and_stays_atomic()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        await FillAsync(store, 5000);
        List<long> budgets = [];
        node.Applied = payload => budgets.Add(CommandReader.Decode(payload).Budget.Bytes >> 20);
        Revision before = store.Status.Revision;
        DeleteResult result = await store.DeleteAsync(Keys);
        Assert.That((result.DeletedCount, result.Revision), Is.EqualTo((5000L, before.Next)));
        Assert.That(string.Join(' ', budgets), Is.EqualTo("0 64"));
    }

    [Test]
    public async Task The_transactions_of_a_group_share_one_budget()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await FillAsync(store, 5000);
        Operation put = new NestedOperation(new([], [new PutOperation(Key(0), default)], []));
        Revision before = store.Status.Revision;
        TransactionResult result = await store.TransactAsync(
            new Transaction([AllKeysExist], [.. Enumerable.Repeat(put, 1000)], []) { IsGroup = true }
        );
        Assert.That(result.Revision.Number - before.Number, Is.InRange(1, 100));
    }

    [Test]
    public async Task Index_entries_cannot_pass_the_quota()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { QuotaBytes = 1 << 20 });
        for (int i = 0; i < 20; i++)
        {
            await store.ApplyAsync(RawIndexes.OfTags("m", $"x{i}"));
        }

        PutOperation record = RawIndexes.Tagged(new MapKeys("m").Record(Key(1, 20_000)), tags: 4);
        await Assert.ThatAsync(() => store.PutAsync(record), ErrorCode.IsThrown(LoomErrorCode.NoSpace));
        Assert.That(store.Status.SizeInUseBytes, Is.LessThan(100_000));
        await store.PutAsync(record with { Key = new MapKeys("m").Record(Key(1)) });
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_range_that_is_too_large_for_one_write_is_deleted_as_the_error_advises()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await FillAsync(store, 1200, OperationLimits.MaxKeyBytes);
        await store.PutAsync("l", 1);
        await Assert.ThatAsync(
            () => store.DeleteAsync(Keys),
            ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive).And.Message.Contains("DeleteInStepsAsync")
        );
        Assert.That(await store.DeleteInStepsAsync(Keys), Is.EqualTo(1200));
        Assert.That(Count(store, KeyRange.All), Is.EqualTo(1));
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task The_setting_decides_how_large_an_atomic_write_may_be()
    {
        await using InProcessCluster<LoomStore> cluster = await StoreKind.StartThreeAsync();
        LoomStore store = cluster[await cluster.LeaderAsync()];
        await FillAsync(store, 300, 60_000);

        SettingChange change = await store.Cluster.ChangeSettingAsync("write-budget", "16MiB");
        Assert.That(change.Effect, Does.Contain("heap"));
        await Assert.ThatAsync(() => store.DeleteAsync(Keys), ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive));

        await store.Cluster.ChangeSettingAsync("write-budget", "64MiB");
        Assert.That((await store.DeleteAsync(Keys)).DeletedCount, Is.EqualTo(300));
    }

    [TestCase(20_000, 10)]
    [TestCase(200, 1000)]
    [Category(Tier.Slow)]
    public async Task A_record_grows_only_as_far_as_the_smallest_budget_can_delete_it(int idLength, int step)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<string, string[]> posts = store.Map<string, string[]>("posts");
        posts.AddListIndex<string>("tags", tags => tags);
        string id = new('a', idLength);
        async Task GrowAsync()
        {
            for (int tags = step; ; tags += step)
            {
                await posts.PutAsync(id, [.. Enumerable.Range(0, tags).Select(tag => $"{tag:x}")]);
            }
        }

        await Assert.ThatAsync(GrowAsync, ErrorCode.IsThrown(LoomErrorCode.RequestTooLarge));

        await store.DeleteAsync(new MapKeys("posts").Records);
        Assert.That(store.Replica.Machine.LastWork, Is.InRange(WorkBudget.MinBytes / 4, WorkBudget.MinBytes));
    }

    [Test]
    public async Task A_user_s_first_tries_wait_for_its_own_and_not_for_those_of_another()
    {
        Replica.FirstTries tries = new(Wait.Timeout);
        const long Half = Replica.FirstTries.MaxBytes / 2;
        IDisposable first = await tries.EnterAsync("eve", Half, default);
        Task<IDisposable> larger = tries.EnterAsync("eve", Half + 1, default).AsTask();
        Task<IDisposable> small = tries.EnterAsync("eve", 1, default).AsTask();

        using IDisposable other = await tries.EnterAsync("ann", Half + 1, default);
        Assert.That(larger.IsCompleted || small.IsCompleted, Is.False);

        first.Dispose();
        await Task.WhenAll(larger, small);
    }

    [Test]
    public async Task A_user_s_large_value_waits_for_only_one_of_another_user_s_flood()
    {
        Replica.PayloadBytes payloads = new(Wait.Timeout);
        const long All = Replica.PayloadBytes.MaxBytes;
        Task<IDisposable>[] flood =
        [
            .. Enumerable.Range(0, 10).Select(_ => payloads.EnterAsync("eve", All, default).AsTask()),
        ];
        Task<IDisposable> other = payloads.EnterAsync("ann", 5000, default).AsTask();

        (await flood[0]).Dispose();
        await flood[1];
        Assert.That(other.IsCompleted, Is.False);
        (await flood[1]).Dispose();

        await other.WaitAsync(Wait.Timeout);
        Assert.That(flood[2].IsCompleted, Is.False);
        (await other).Dispose();
        foreach (Task<IDisposable> write in flood[2..])
        {
            (await write).Dispose();
        }
    }

    [Test]
    public async Task A_large_value_that_finds_no_room_in_time_is_not_applied()
    {
        Replica.PayloadBytes payloads = new(TimeSpan.FromMilliseconds(20));
        using IDisposable all = await payloads.EnterAsync(null, 2 * Replica.PayloadBytes.MaxBytes, default);

        await Assert.ThatAsync(
            async () => await payloads.EnterAsync(null, 5000, default),
            ErrorCode.IsThrown(LoomErrorCode.Overloaded)
        );
    }

    [Test]
    public async Task A_replica_proposes_only_a_part_of_a_user_s_flood_and_the_rest_afterwards()
    {
        await using LoomStore store = ImmediateNode.OpenStore(
            out ImmediateNode node,
            new LoomOptions { PasswordCost = 4, RequestTimeout = Wait.Timeout }
        );
        await store.Auth.AddUserAsync("root", "secret");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.EnableAsync();
        ILoomReplica user = store.As(LoomIdentity.FromUser("root"));
        TaskCompletionSource committed = new();
        int proposed = 0;
        node.Delay = () =>
        {
            Interlocked.Increment(ref proposed);
            return committed.Task;
        };

        Task[] flood = [.. Enumerable.Range(0, 1000).Select(_ => user.DeleteAsync(Keys))];
        int underWay = Volatile.Read(ref proposed);
        committed.SetResult();

        await Task.WhenAll(flood);
        Assert.That(underWay, Is.InRange(240, 256));
    }

    [TestCase(5000, 0, true)]
    [TestCase(1200, 60_000, false, Category = Tier.Slow)]
    public async Task A_revoke_deletes_all_keys_and_in_one_revision_if_that_fits(int keys, int length, bool isAtomic)
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.Leases.GrantAsync(TimeSpan.FromHours(1), Lease);
        await FillAsync(store, keys, length, Lease);
        Revision before = store.Status.Revision;
        Assert.That(await store.Leases.RevokeAsync(Lease) == before.Next, Is.EqualTo(isAtomic));
        Assert.That(Count(store, Keys), Is.Zero);
        Assert.That((await store.Leases.GetAsync(Lease)).Exists, Is.False);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_lease_whose_end_has_begun_cannot_be_used_and_the_next_leader_finishes_it()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        MemberId self = node.Leader;
        node.Leader = MemberId.None;
        await store.Leases.GrantAsync(TimeSpan.FromHours(1), Lease);
        await FillAsync(store, 1200, 60_000, Lease);
        ProposalResult revoke = await node.ProposeAsync(CommandWriter.Encode(new LeaseRevokeCommand(Lease.Number)));
        Assert.That(Count(store, Keys), Is.InRange(1, 1199));
        Assert.That((await store.Leases.KeepAliveAsync(Lease)).TimeToLive, Is.EqualTo(TimeSpan.Zero));
        await Assert.ThatAsync(() => FillAsync(store, 1, 0, Lease), ErrorCode.IsThrown(LoomErrorCode.LeaseNotFound));
        node.Leader = self;
        await Wait.UntilAsync(() => Count(store, Keys) == 0);

        // The caller of the revoke finds nothing left to do, and must still get a revision without the keys.
        Revision end = await store.Replica.FinishLeaseAsync(Lease.Number, revoke.Outcome, CancellationToken.None);
        Assert.That(store.Range(new RangeQuery(Keys) { Revision = end, Limit = 1 }).KeyValues, Is.Empty);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_costly_read_ends_at_its_budget_or_when_its_caller_has_left()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await FillAsync(store, 5000);
        Transaction read = new([.. Enumerable.Repeat(AllKeysExist, 40_000)], [], []);
        await Assert.ThatAsync(() => store.TransactAsync(read), ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive));
        LocalReads reads = store.Replica.Reads;
        Assert.Throws<OperationCanceledException>(() =>
            reads.Transact(read, out _, new CancellationToken(canceled: true))
        );
    }

    [Test]
    public async Task A_user_s_large_write_waits_for_only_one_of_another_user()
    {
        Store.Replica.LargeWrites writes = new(Wait.Timeout);
        IDisposable first = await writes.EnterAsync("ann", CancellationToken.None);
        Task<IDisposable> second = writes.EnterAsync("ann", CancellationToken.None).AsTask();
        Task<IDisposable> other = writes.EnterAsync("bob", CancellationToken.None).AsTask();
        Assert.That(other.IsCompleted, Is.False);
        first.Dispose();
        using (await other)
        {
            Assert.That(second.IsCompleted, Is.False);
        }

        (await second).Dispose();
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task A_walk_of_apply_skips_only_keys_that_are_still_deleted()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Random random = new(1);
        for (int i = 0; i < 3000; i++)
        {
            int at = random.Next(500);
            Operation change =
                i % 9 == 0
                    ? new DeleteOperation(new KeyRange(Key(at), Key(at + 30)))
                    : new PutOperation(Key(at), default);
            RangeQuery all = new(Keys) { KeysOnly = true, SortOrder = i % 2 == 0 ? SortOrder.Descend : SortOrder.None };
            TransactionResult result = await store.TransactAsync(
                new Transaction([], [change, new RangeOperation(all)], [])
            );
            Assert.That(((RangeResult)result.Results[1]).KeyValues, Has.Count.EqualTo(Count(store, Keys)));
            if (i % 500 == 499)
            {
                await store.Maintenance.CompactAsync(result.Revision);
            }
        }
    }

    private static byte[] Key(int number, int length = 0) =>
        Encoding.UTF8.GetBytes($"k/{number:D7}".PadRight(length, 'x'));

    private static long Count(LoomStore store, KeyRange range) =>
        store.Range(new RangeQuery(range) { CountOnly = true }).TotalCount;

    private static async Task FillAsync(LoomStore store, int keys, int length = 0, LeaseId lease = default)
    {
        for (int i = 0; i < keys; i++)
        {
            await store.PutAsync(new PutOperation(Key(i, length), default) { Lease = lease });
        }
    }
}
