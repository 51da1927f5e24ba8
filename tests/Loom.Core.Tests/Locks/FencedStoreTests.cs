using Loom.TestNodes;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.LowLevel.Conditions;

namespace Loom.Core.Tests.Locks;

/// <summary>
/// Transactions under a fence answer as without it while it stands, and change nothing when it has fallen.
/// </summary>
[OnEachStore]
internal sealed class FencedStoreTests
{
    private static readonly byte[] A = "a"u8.ToArray();
    private static readonly byte[] B = "b"u8.ToArray();
    private static readonly byte[] LockEntry = "jobs/1"u8.ToArray();

    [Test]
    [Needs(Need.OwnStore)]
    public async Task A_failure_branch_that_may_have_written_is_never_reported_as_not_applied()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        FencedStore fenced = new(store, new FencingToken(0, await store.PutAsync(LockEntry, default), LockEntry));
        await fenced.PutAsync(B, default);
        node.Deduplicates = true;
        node.Fault = write => write ? null : new Raft.RaftException(Raft.RaftErrorCode.NoQuorum, "cut off");
        Assert.That(
            async () => await fenced.TransactAsync(t => t.When(Exists(A)).Otherwise().Put(A, default)),
            Throws.TypeOf<OutcomeUnknownException>()
        );
        Assert.That(store.Get(A), Is.Not.Null);
    }

    /// <summary>
    /// Goal: the fence is invisible while it stands. Method: random transactions on two stores, under a fence on one of
    /// them, every response compared; then the same ones with the fence down.
    /// </summary>
    [Test]
    [Category(Tier.Slow)]
    [Needs(Need.Memory)]
    public async Task A_transaction_under_a_fence_that_stands_answers_as_without_and_one_whose_fence_fell_changes_nothing(
        [Values(1, 2, 3, 4)] int seed
    )
    {
        Random random = new(seed);
        ILoomStore plain = SuiteStore.Open();
        ILoomStore guarded = SuiteStore.Open();
        await plain.PutAsync(LockEntry, default);
        FencedStore fenced = new(guarded, new FencingToken(0, await guarded.PutAsync(LockEntry, default), LockEntry));
        for (int i = 0; i < 150; i++)
        {
            Transaction transaction = Random(random, depth: 0);
            string expected = Text(await RespondAsync(() => plain.TransactAsync(transaction)));
            Assert.That(
                Text(await RespondAsync(() => fenced.TransactAsync(transaction))),
                Is.EqualTo(expected),
                $"seed {seed}, {i}"
            );
        }

        Assert.That(guarded.Local().Status.Revision, Is.EqualTo(plain.Local().Status.Revision));
        await guarded.DeleteAsync(KeyRange.Single(LockEntry));
        await guarded.PutAsync(LockEntry, default);
        Revision last = guarded.Local().Status.Revision;
        for (int i = 0; i < 150; i++)
        {
            Transaction transaction = Random(random, depth: 0);
            if (await RespondAsync(() => plain.TransactAsync(transaction)) is not LoomErrorCode.DuplicateKey)
            {
                Assert.That(
                    async () => await fenced.TransactAsync(transaction),
                    Throws.TypeOf<FenceLostException>(),
                    $"seed {seed}, {i}"
                );
            }
        }

        Assert.That(guarded.Local().Status.Revision, Is.EqualTo(last));
    }

    [Test]
    public async Task A_transaction_under_a_fence_keeps_its_limit_on_the_response()
    {
        ILoomStore store = SuiteStore.Open();
        FencedStore fenced = new(store, new FencingToken(0, await store.PutAsync(LockEntry, default), LockEntry));
        await store.PutAsync(A, new byte[100_000]);
        Transaction read = new([], [new RangeOperation(new RangeQuery(KeyRange.Single(A)))], []) { MaxBytes = 10_000 };

        Assert.That(async () => await fenced.TransactAsync(read), ErrorCode.IsThrown(LoomErrorCode.ResponseTooLarge));
    }

    [Test]
    [Needs(Need.Memory)]
    public async Task Puts_and_deletes_answer_as_without_a_fence()
    {
        ILoomStore store = SuiteStore.Open();
        FencedStore fenced = new(store, new FencingToken(0, await store.PutAsync(LockEntry, default), LockEntry));
        Assert.That(await fenced.PutAsync(A, A), Is.EqualTo(new Revision(3)));
        PutResult put = await fenced.PutAsync(new PutOperation(A, B) { IncludePrevious = true });
        Assert.That(
            (put.Revision.Number, put.Previous!.Value.ToArray(), put.WasConfirmedByRetry),
            Is.EqualTo((4L, A, false))
        );
        DeleteResult delete = await fenced.DeleteAsync(
            new DeleteOperation(KeyRange.Single(A)) { IncludePrevious = true }
        );
        Assert.That(
            (delete.Revision.Number, delete.DeletedCount, delete.Previous.Single().Value.ToArray()),
            Is.EqualTo((5L, 1L, B))
        );
        Assert.That((await fenced.DeleteAsync(KeyRange.Single(A))).DeletedCount, Is.Zero);
        TransactionResult built = await fenced.TransactAsync(t => t.When(Missing(A)).Put(A, A));
        Assert.That((built.Succeeded, built.Revision.Number, built.Results.Count), Is.EqualTo((true, 6L, 1)));
        Assert.That(
            async () => await fenced.PutAsync(A, A, lease: new LeaseId(77)),
            Throws.InstanceOf<LoomException>().With.Property("Code").EqualTo(LoomErrorCode.LeaseNotFound),
            "the fence stands; the lease does not"
        );
    }

    /// <summary>
    /// The node's own retry met its first application (P2): of a write only the outcome is left. Whether the fence held
    /// is known all the same, or it is said that it is not.
    /// </summary>
    [Test]
    [Needs(Need.OwnStore)]
    public async Task An_answer_whose_results_are_lost_still_says_whether_the_fence_held()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        FencedStore fenced = new(store, new FencingToken(0, await store.PutAsync(LockEntry, default), LockEntry));
        node.Deduplicates = true;
        Transaction reads = new(
            [Exists(A)],
            [new PutOperation(B, B)],
            [new RangeOperation(new RangeQuery(KeyRange.Single(A)))]
        );
        Transaction writes = new([Exists(A)], [new PutOperation(B, B)], [new PutOperation(B, A)]);
        Assert.That(await fenced.PutAsync(B, B), Is.EqualTo(new Revision(3)));
        Assert.That((await fenced.DeleteAsync(KeyRange.Single(B))).WasConfirmedByRetry, Is.True);
        Assert.That(
            await fenced.TransactAsync(reads),
            Has.Property("Succeeded").EqualTo(false).And.Property("WasConfirmedByRetry").EqualTo(true)
        );
        Assert.That((await fenced.TransactAsync(writes)).Succeeded, Is.False);
        Assert.That(store.Get(B)!.Value.ToArray(), Is.EqualTo(A));
        await store.DeleteAsync(KeyRange.Single(LockEntry));
        Assert.That(async () => await fenced.PutAsync(B, B), Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await fenced.TransactAsync(reads), Throws.TypeOf<FenceLostException>());
        Assert.That(async () => await fenced.TransactAsync(writes), Throws.TypeOf<OutcomeUnknownException>());
    }

    [Test]
    [Needs(Need.OwnStore)]
    public void Tokens_are_ordered_by_epoch_and_then_by_revision()
    {
        FencingToken[] tokens = [new(0, new Revision(5), A), new(0, new Revision(7), B), new(1, new Revision(2), A)];
        Assert.That(tokens, Is.Ordered);
        Assert.That(
            (tokens[0] < tokens[1], tokens[2] > tokens[1], tokens[0] <= tokens[0], tokens[0] >= tokens[1]),
            Is.EqualTo((true, true, true, false))
        );
        Assert.That(
            tokens[0],
            Is.EqualTo(new FencingToken(0, new Revision(5), "a"u8.ToArray()))
                .And.Not.EqualTo(tokens[0] with { Key = B })
        );
        Assert.That(tokens[2].ToString(), Is.EqualTo("1.2 a"));
    }

    private static Transaction Random(Random random, int depth) =>
        new(
            [.. Enumerable.Range(0, random.Next(3)).Select(_ => Condition(random))],
            [.. Enumerable.Range(0, random.Next(3)).Select(i => Operation(random, depth, i))],
            [.. Enumerable.Range(0, random.Next(3)).Select(i => Operation(random, depth, i))]
        );

    private static Compare Condition(Random random) =>
        random.Next(3) switch
        {
            0 => Version(Pick(random)) == random.Next(3),
            1 => Missing(Pick(random)),
            _ => Value(Pick(random)) == A,
        };

    private static Operation Operation(Random random, int depth, int i) =>
        random.Next(depth < 2 ? 4 : 3) switch
        {
            0 => new PutOperation(new byte[] { (byte)'k', (byte)random.Next(3), (byte)i }, Pick(random))
            {
                IncludePrevious = random.Next(2) == 0,
            },
            1 => new DeleteOperation(KeyRange.Single(Pick(random))) { IncludePrevious = true },
            2 => new RangeOperation(new RangeQuery(KeyRange.All)),
            _ => new NestedOperation(Random(random, depth + 1)),
        };

    private static byte[] Pick(Random random) =>
        random.Next(3) switch
        {
            0 => A,
            1 => B,
            _ => [(byte)'k', (byte)random.Next(3), (byte)random.Next(3)],
        };

    private static async Task<object> RespondAsync(Func<Task<TransactionResult>> call)
    {
        try
        {
            return await call();
        }
        catch (LoomException exception)
        {
            Assert.That(exception, Is.Not.TypeOf<FenceLostException>());
            return exception.Code;
        }
    }

    private static string Text(object? response) =>
        response switch
        {
            TransactionResult result =>
                $"[{result.Revision} {result.Succeeded} {result.WasConfirmedByRetry}: {string.Join(", ", result.Results.Select(Text))}]",
            PutResult put => $"put {put.Revision} {Text(put.Previous)}",
            DeleteResult delete =>
                $"del {delete.Revision} {delete.DeletedCount} {string.Join(' ', delete.Previous.Select(Text))}",
            RangeResult range =>
                $"range {range.Revision} {range.TotalCount} {string.Join(' ', range.KeyValues.Select(Text))}",
            KeyValue pair =>
                $"{Convert.ToHexString(pair.Key.Span)}={Convert.ToHexString(pair.Value.Span)}@{pair.CreateRevision}.{pair.ModRevision}.{pair.Version}",
            null => "-",
            _ => response.ToString()!,
        };
}
