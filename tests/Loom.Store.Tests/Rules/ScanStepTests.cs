using Loom.Core.Model;
using Loom.Core.Tests.Records;
using Loom.Store.Rules;
using Loom.TestSupport;
using NUnit.Framework;

namespace Loom.Store.Tests.Rules;

#pragma warning disable CA1310 // The store evaluates these lambdas, and users write them this way.

/// <summary>Any caller may send the step of a query, so the store must check its form, its rights and its cost (rule X9).</summary>
internal sealed class ScanStepTests
{
    private static readonly MapKeys Keys = new("m");
    private static readonly ScanRequest Whole = RequestFor(Keys.Records);

    [Test]
    public async Task Each_step_needs_the_right_to_read_its_records()
    {
        await using LoomStore store = await OpenWithAnnAsync(KeyRange.Prefix("m/i/"));
        await FillAsync(store);
        ILoomReplica ann = store.As(LoomIdentity.FromUser("ann"));
        KeyRange entries = Keys.Entries(store.IndexesOf("m").Single().Id);
        LoomMap<(int Owner, int Id), Item> map = MapOf(ann, hasIndex: true);
        Func<Task>[] reads =
        [
            () => ann.RangeAsync(StepOf(Whole)).AsTask(),
            () =>
                ann.RangeAsync(new RangeQuery(entries) { Source = RangeSource.Index, Scan = RequestFor(entries) })
                    .AsTask(),
            () => map.ToListAsync(),
            () => map.CountAsync(item => item.Count == 1),
            () => map.OrderBy(item => item.Count).FirstAsync(),
            () => map.SumAsync(item => item.Count),
        ];

        foreach (Func<Task> read in reads)
        {
            await Assert.ThatAsync(() => read(), ErrorCode.IsThrown(LoomErrorCode.PermissionDenied));
        }

        await store.Auth.GrantPermissionAsync("team", new Permission(PermissionKind.Read, Keys.Records));
        await Task.WhenAll(reads.Select(read => read()));
    }

    [Test]
    public async Task A_query_ends_when_its_user_loses_the_right_between_two_steps()
    {
        await using LoomStore store = await OpenWithAnnAsync(Keys.Records);
        await FillAsync(store);
        ScanStep.RecordsInStep.Value = 1;
        StepHook ann = new(store.As(LoomIdentity.FromUser("ann")), () => store.Auth.RevokeRoleAsync("ann", "team"));

        await Assert.ThatAsync(
            () => MapOf(ann, hasIndex: false).SumAsync(item => item.Count),
            ErrorCode.IsThrown(LoomErrorCode.PermissionDenied)
        );
        Assert.That(ann.Steps, Is.EqualTo(1));
    }

    [Test]
    public async Task A_user_who_may_read_only_a_prefix_gets_the_same_answer_with_and_without_an_index(
        [Values] bool hasIndex
    )
    {
        await using LoomStore store = await OpenWithAnnAsync(KeyRange.Prefix($"m/r/{1:d20}"));
        await FillAsync(store);
        LoomMap<(int Owner, int Id), Item> map = MapOf(store.As(LoomIdentity.FromUser("ann")), hasIndex);
        LoomQuery<(int Owner, int Id), Item> own = map.Where((key, _) => key.Owner == 1);

        Assert.That(
            await own.Where(item => item.Count == 3).Select(item => item.Name).ToListAsync(),
            Is.EqualTo(["1.3"])
        );
        Assert.That((await own.OrderByDescending(item => item.Count).FirstAsync()).Name, Is.EqualTo("1.9"));
        Assert.That(await own.CountAsync(item => item.Count > 7), Is.EqualTo(2));
        await Assert.ThatAsync(
            () => map.CountAsync(item => item.Count == 3),
            ErrorCode.IsThrown(LoomErrorCode.PermissionDenied)
        );

        // The index would have served a user who may read all records.
        LoomQuery<Item> ofRoot = MapOf(store, hasIndex: true).Where((key, item) => key.Owner == 1 && item.Count == 3);
        Assert.That(await ofRoot.ListThroughAsync("count"), Has.Count.EqualTo(1));
    }

    [Test]
    public async Task A_step_that_is_malformed_or_leaves_its_range_is_refused()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await FillAsync(store);
        KeyRange part = KeyRange.Prefix($"m/r/{1:d20}");
        KeyRange entries = Keys.Entries(store.IndexesOf("m").Single().Id);
        ScanRange all = Whole.Ranges[0];
        Term incomplete = new(TermKind.Not);
        ScanRequest[] malformed =
        [
            Whole with
            {
                Ranges = [],
            },
            Whole with
            {
                Ranges = [null!],
            },
            Whole with
            {
                Ranges = [new(all.End, all.Start)],
            },
            Whole with
            {
                Ranges = [all with { End = [0] }],
            },
            Whole with
            {
                Ranges = [.. Enumerable.Repeat(all, ScanRequest.MaxRanges + 1)],
            },
            Whole with
            {
                Order = null!,
            },
            Whole with
            {
                Order = new([new(incomplete)]),
            },
            Whole with
            {
                Order = new([.. Enumerable.Repeat(new SortKey(Term.True), ScanRequest.MaxColumns + 1)]),
            },
            Whole with
            {
                Filter = incomplete,
            },
            Whole with
            {
                Filter = new((TermKind)1000),
            },
            Whole with
            {
                Limit = -1,
            },
            Whole with
            {
                Skip = -1,
            },
            Whole with
            {
                SortedKeys = -1,
            },
            Whole with
            {
                From = new(Range: 1),
            },
            Whole with
            {
                From = new(Range: -1),
            },
            Whole with
            {
                From = new(Range: 0, Last: [.. "a"u8]),
            },
            Whole with
            {
                After = new([Scalar.Null], []),
            },
            Whole with
            {
                Before = new([Scalar.Null], []),
            },
            Whole with
            {
                Grouping = new([incomplete], []),
            },
            Whole with
            {
                Grouping = new([], [Term.True]),
            },
            Whole with
            {
                Columns = [new(TermKind.Record)],
            },
            Whole with
            {
                Columns = [null!],
            },
            Whole with
            {
                Except = [null!],
            },
        ];
        RangeQuery[] steps =
        [
            .. malformed.Select(StepOf),
            new(part) { Scan = Whole },
            StepOf(RequestFor(new MapKeys("other").Records)),
            new(KeyRange.Prefix("m/")) { Scan = Whole },
            new(KeyRange.All) { Scan = Whole },
            new(KeyRange.Prefix("plain/")) { Scan = RequestFor(KeyRange.Prefix("plain/")) },
            new(entries) { Source = RangeSource.Index, Scan = Whole },
            new(entries) { Source = RangeSource.IndexAsIs, Scan = RequestFor(entries) },
            StepOf(Whole) with
            {
                Source = RangeSource.Catalog,
            },
        ];

        foreach ((int number, RangeQuery step) in steps.Index())
        {
            await Assert.ThatAsync(
                () => store.RangeAsync(step).AsTask(),
                ErrorCode.IsThrown(LoomErrorCode.InvalidRequest),
                $"step {number}"
            );
        }

        Assert.That(ScanResponse.Read(await store.RangeAsync(StepOf(Whole))).RecordsRead, Is.EqualTo(30));
    }

    [Test]
    public async Task A_step_inside_a_transaction_is_refused()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        RangeOperation step = new(StepOf(Whole));
        Transaction[] requests =
        [
            new([], [step], []),
            new([], [], [step]),
            new([], [new PutOperation("k"u8.ToArray(), "v"u8.ToArray()), step], []),
            new([], [new NestedOperation(new([], [step], []))], []),
        ];

        foreach (Transaction request in requests)
        {
            await Assert.ThatAsync(
                () => store.TransactAsync(request),
                ErrorCode.IsThrown(LoomErrorCode.InvalidRequest)
            );
        }

        Assert.That(await store.ExistsAsync("k"), Is.False);
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Random_steps_are_run_or_refused()
    {
        RandomTerms random = new(seed: 3);
        await using LoomStore store = ImmediateNode.OpenStore();
        for (int key = 0; key < 8; key++)
        {
            await store.PutAsync(new PutOperation(Keys.Record([(byte)('0' + key)]), random.DrawRecord()));
        }

        int run = 0;
        for (int i = 0; i < 3000 * TestRun.Rounds; i++)
        {
            // The value of the record's only element has another type in each record.
            Term value = new(TermKind.First, new(TermKind.Record), Term.True, random.Draw(depth: 2));
            Term total = new(TermKind.Any + (i / 4 % 6), Term.True, Term.True, value) { Form = value.Operands[2].Form };
            ScanRequest request = (i % 4) switch
            {
                0 => Whole with { Filter = value },
                1 => Whole with { Order = new([new(value)]), Limit = 3, SortedKeys = i % 3 },
                2 => Whole with { Order = new([new(value)]), After = new([value.Operands[2].Value], []) },
                _ => Whole with { Grouping = new(i % 5 == 0 ? [value] : [], [total]) },
            };
            try
            {
                await store.RangeAsync(StepOf(request));
                run++;
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.InvalidRequest) { }
        }

        Assert.That(run / TestRun.Rounds, Is.InRange(1500, 2950));
    }

    [Test]
    public async Task A_query_that_costs_too_much_on_one_record_is_refused()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        LoomMap<int, string[]> map = store.Map<int, string[]>("m");
        await map.PutAsync(1, [.. Enumerable.Range(0, 100).Select(number => $"{number}".PadLeft(1000))]);

        await Assert.ThatAsync(
            () => map.CountAsync(all => all.Any(a => all.Any(b => all.Any(c => a + b + c == "")))),
            ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive)
        );
        Assert.That(await map.CountAsync(all => all.Any(text => text.EndsWith("99"))), Is.EqualTo(1));
    }

    [Test]
    public async Task A_query_is_cancelled_between_two_steps()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await FillAsync(store);
        ScanStep.RecordsInStep.Value = 1;
        using CancellationTokenSource cancel = new();
        StepHook hook = new(store, cancel.CancelAsync);

        await Assert.ThatAsync(
            () => MapOf(hook, hasIndex: false).SumAsync(item => item.Count, cancel.Token),
            Throws.InstanceOf<OperationCanceledException>()
        );
        Assert.That(hook.Steps, Is.EqualTo(1));
    }

    private static ScanRequest RequestFor(KeyRange range) =>
        new([new(range.Start.ToArray(), range.End.ToArray())], RowOrder.OfKeys) { Version = 1, Limit = 100 };

    private static RangeQuery StepOf(ScanRequest request) => new(Keys.Records) { Scan = request };

    private static LoomMap<(int Owner, int Id), Item> MapOf(ILoomStore store, bool hasIndex)
    {
        LoomMap<(int Owner, int Id), Item> map = new(store, "m");
        if (hasIndex)
        {
            map.AddIndex("count", item => item.Count);
        }

        return map;
    }

    /// <summary>Gives each of three owners ten records.</summary>
    private static Task<long> FillAsync(LoomStore store) =>
        MapOf(store, hasIndex: true)
            .LoadAsync(Enumerable.Range(0, 30).Select(i => new Item($"{i / 10}.{i % 10}", i % 10)), item =>
                (item.Name[0] - '0', item.Count)
            );

    private static async Task<LoomStore> OpenWithAnnAsync(KeyRange readable)
    {
        LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        await store.Auth.AddUserAsync("root", "a long password");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", "another password");
        await store.Auth.AddRoleAsync("team");
        await store.Auth.GrantRoleAsync("ann", "team");
        await store.Auth.GrantPermissionAsync("team", new Permission(PermissionKind.Read, readable));
        await store.Auth.EnableAsync();
        return store;
    }

    /// <summary>Counts the steps that the store has answered, and runs an action after each.</summary>
    private sealed class StepHook(ILoomReplica store, Func<Task> afterStep) : ForwardingStore(store)
    {
        public int Steps { get; private set; }

        public override async ValueTask<RangeResult> RangeAsync(
            RangeQuery query,
            ReadConsistency consistency,
            CancellationToken cancellationToken = default
        )
        {
            // Without the token, only the query itself can notice that it was cancelled.
            RangeResult result = await base.RangeAsync(query, consistency, CancellationToken.None);
            if (query.Scan is not null)
            {
                Steps++;
                await afterStep();
            }

            return result;
        }
    }
}
