using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

/// <summary>A write that would read too many values is refused.</summary>
internal sealed class RequestWorkTests
{
    private static readonly byte[] A = "a"u8.ToArray();
    private static readonly KeyRange Big = KeyRange.Prefix("big/");

    [Test]
    [Category(Tier.Slow)]
    public async Task More_than_64_MiB_of_values_are_not_read_in_apply()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        byte[] value = new byte[1 << 20];
        for (int i = 0; i < 70; i++)
        {
            await store.PutAsync(Key(i), value);
        }

        Revision full = store.Status.Revision;
        Compare values = new(Big, CompareTarget.Value, CompareOperator.Equal, 0, value);
        Operation put = new PutOperation(A, A);
        await RefusedAsync(new([values], [put], []));
        await RefusedAsync(new([], [put, new RangeOperation(new RangeQuery(Big))], []));
        await RefusedAsync(
            new([], [new NestedOperation(new([], [new DeleteOperation(Big) { IncludePrevious = true }], []))], [])
        );
        await RefuseAsync(async () => await store.DeleteAsync(new DeleteOperation(Big) { IncludePrevious = true }));
        Assert.That(store.Status.Revision, Is.EqualTo(full));

        await RefusedAsync(
            new(
                [],
                [
                    put,
                    new RangeOperation(
                        new RangeQuery(Big)
                        {
                            SortTarget = SortTarget.Value,
                            SortOrder = SortOrder.Ascend,
                            Limit = 1,
                        }
                    ),
                ],
                []
            )
        );
        Operation newest = new RangeOperation(
            new RangeQuery(Big)
            {
                SortTarget = SortTarget.Mod,
                SortOrder = SortOrder.Descend,
                Limit = 1,
            }
        );
        await RefusedAsync(new([], [put, .. Enumerable.Repeat(newest, 70)], []));
        Assert.That(
            (
                await store.TransactAsync(
                    new Transaction([], [put, newest, new RangeOperation(new RangeQuery(Big) { KeysOnly = true })], [])
                )
            ).Results,
            Has.Count.EqualTo(3)
        );

        // Revisions can be compared in place of the values.
        RangeResult first = store.Range(new RangeQuery(Big) { Limit = 1 });
        Assert.That(
            (
                await store.TransactAsync(
                    new Transaction(
                        [
                            values with
                            {
                                Target = CompareTarget.Mod,
                                Operator = CompareOperator.Less,
                                Number = first.Revision.Next.Number,
                            },
                        ],
                        [put],
                        []
                    )
                )
            ).Succeeded,
            Is.True
        );

        // Versions cost the index alone; a limit cuts what is read; half of it is allowed.
        Assert.That(
            (
                await store.TransactAsync(
                    new Transaction(
                        [values with { Target = CompareTarget.Version, Operator = CompareOperator.Greater }],
                        [put, new RangeOperation(new RangeQuery(Big) { Limit = 3 })],
                        []
                    )
                )
            ).Succeeded,
            Is.True
        );
        Assert.That(
            (
                await store.TransactAsync(
                    new Transaction([values with { Target = CompareTarget.Lease, Number = 0 }], [put], [])
                )
            ).Succeeded,
            Is.True
        );
        Assert.That(
            (
                await store.TransactAsync(new Transaction([values with { Range = new(Big.Start, Key(35)) }], [put], []))
            ).Succeeded,
            Is.True
        );

        // Of old versions the index does not know the size.
        for (int i = 0; i < 70; i++)
        {
            await store.PutAsync(Key(i), A);
        }

        await RefusedAsync(new([], [put, new RangeOperation(new RangeQuery(Big) { Revision = full })], []));

        // Nor what else is in them: so they are read for their keys and for their order, too.
        await RefusedAsync(
            new([], [put, new RangeOperation(new RangeQuery(Big) { Revision = full, KeysOnly = true })], [])
        );
        Assert.That(
            (
                await store.TransactAsync(
                    new Transaction([values], [put], [put, new RangeOperation(new RangeQuery(Big))])
                )
            ).Results,
            Has.Count.EqualTo(2)
        );
        Assert.That(
            (await store.DeleteAsync(new DeleteOperation(Big) { IncludePrevious = true })).Previous,
            Has.Count.EqualTo(70)
        );

        Task RefusedAsync(Transaction transaction) => RefuseAsync(async () => await store.TransactAsync(transaction));
    }

    [Test]
    public async Task A_delete_whose_answer_is_too_large_is_not_proposed()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out ImmediateNode node);
        for (int i = 0; i < 10; i++)
        {
            await store.PutAsync(Key(i), new byte[1000]);
        }

        long proposals = node.Proposals;
        DeleteOperation delete = new(Big) { IncludePrevious = true, MaxBytes = 10_000 };
        ResponseTooLargeException refusal = (
            await Assert.ThrowsAsync<ResponseTooLargeException>(async () => await store.DeleteAsync(delete))
        )!;
        Assert.That((refusal.Outcome, node.Proposals), Is.EqualTo((WriteOutcome.NotApplied, proposals)));
        Assert.That(
            (await store.DeleteAsync(delete with { MaxBytes = refusal.Bytes })).Previous,
            Has.Count.EqualTo(10)
        );
    }

    // Which lease a key has stands in its record alone.
    [Test]
    [Category(Tier.Slow)]
    public async Task Keys_with_leases_are_read_for_their_keys()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _);
        await store.Leases.GrantAsync(TimeSpan.FromMinutes(10), new LeaseId(7));
        for (int i = 0; i < 70; i++)
        {
            await store.PutAsync(Key(i), new byte[1 << 20], new LeaseId(7));
        }

        await RefuseAsync(async () =>
            await store.TransactAsync(
                new Transaction(
                    [],
                    [new PutOperation(A, A), new RangeOperation(new RangeQuery(Big) { KeysOnly = true })],
                    []
                )
            )
        );
    }

    private static byte[] Key(int i) => System.Text.Encoding.UTF8.GetBytes($"big/{i:D7}");

    private static async Task RefuseAsync(Func<Task> call)
    {
        try
        {
            await call();
        }
        catch (LoomException refusal)
        {
            Assert.That(
                (refusal.Code, refusal.Outcome),
                Is.EqualTo((LoomErrorCode.RequestTooExpensive, WriteOutcome.NotApplied))
            );
            return;
        }

        Assert.Fail("it was carried out");
    }
}
