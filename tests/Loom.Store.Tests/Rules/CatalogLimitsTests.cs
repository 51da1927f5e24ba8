using Loom.Core.Model;
using Loom.Store.Commands;
using Loom.Store.Model;
using Loom.Store.Mvcc;
using Loom.Store.State;
using Loom.Store.Tests.Golden;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.Store.Tests.Golden.GoldenLog;
using static Loom.TestSupport.RawIndexes;

namespace Loom.Store.Tests.Rules;

/// <summary>The catalog of indexes and shapes counts against the quota, the meter and each user's share (rule S12).</summary>
internal sealed class CatalogLimitsTests
{
    private static readonly MapKeys Map = new("m");
    private static readonly Term Element = new(TermKind.Element);

    [Test]
    public async Task A_user_who_has_filled_her_share_leaves_room_for_the_next()
    {
        await using LoomStore store = await OpenWithUsersAsync("ann", "bob");
        ILoomReplica ann = store.As(LoomIdentity.FromUser("ann"));
        ILoomReplica bob = store.As(LoomIdentity.FromUser("bob"));

        // She takes small shapes first, because those may then grow beyond the room for new ones.
        for (int map = 0; map < 100; map++)
        {
            await ann.TransactAsync(StoredShape.Replace(new($"ann/{map}"), default, new byte[1]));
        }

        await Assert.ThatAsync(GrowAsync, ErrorCode.IsThrown(LoomErrorCode.TooManyShapes));
        await Assert.ThatAsync(
            () => ann.ApplyAsync(OfTags("ann/m", "x")),
            ErrorCode.IsThrown(LoomErrorCode.TooManyIndexes)
        );

        await bob.Map<int, int>("bob/new").PutAsync(1, 1);
        await bob.ApplyAsync(OfTags("bob/tagged", "x"));
        CatalogShares shares = store.Replica.Machine.Current.Catalog.Shares;
        Assert.That(shares.LargestOwner, Is.EqualTo("ann"));
        Assert.That(shares.UsedShareOf("ann"), Is.GreaterThan(1));
        Assert.That(shares.UsedShareOf("bob"), Is.LessThan(0.51));

        async Task GrowAsync()
        {
            for (int map = 0; map < 100; map++)
            {
                await ann.TransactAsync(
                    StoredShape.Replace(new($"ann/{map}"), new byte[1], new byte[StoredShape.MaxBytes])
                );
            }
        }
    }

    /// <summary>The errors for a full catalog name these numbers.</summary>
    [TestCase(8_000, 0)]
    [TestCase(0, 19_000)]
    public void One_user_has_room_for_the_maps_that_the_errors_promise(int indexes, int shapes)
    {
        Term email = new(TermKind.Member, new Term(TermKind.Record)) { Name = "Email" };
        IndexSelector selector = new([new(TermKind.Read, email) { Form = KeyForms.String }]);
        IndexDefinition definition = new("email", KeyForms.String, IsUnique: true, selector);
        MapKeys map = new("tenants/12345/customers");
        CatalogIndex index = new(map, 0, definition.Write(), definition, DefinedAt: 1) { Owner = "shop" };
        CatalogShape shape = new(map.Name, new byte[500], "shop");

        CatalogShares shares = CatalogShares.Empty.Add("shop", (indexes * index.Bytes) + (shapes * shape.Bytes));

        Assert.That(shares.UsedShareOf("shop"), Is.InRange(0.85, 1));
    }

    [Test]
    public async Task The_quota_counts_the_catalog_and_a_drop_makes_room()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { QuotaBytes = 2 << 20 });
        byte[] shape = new byte[StoredShape.MaxBytes];
        for (int map = 0; map < 3; map++)
        {
            await store.TransactAsync(StoredShape.Replace(new($"m{map}"), default, shape));
        }

        Assert.That(store.Status.SizeInUseBytes, Is.GreaterThan(3 * shape.Length));
        await Assert.ThatAsync(
            () => store.TransactAsync(StoredShape.Replace(Map, default, shape)),
            ErrorCode.IsThrown(LoomErrorCode.NoSpace)
        );

        await store.TransactAsync(StoredShape.Replace(new("m0"), shape, next: default));
        Assert.That(store.Status.SizeInUseBytes, Is.LessThan(3 * shape.Length));
    }

    [Test]
    public void A_definition_counts_with_the_memory_of_its_terms()
    {
        using GoldenLog log = new();
        Term listed = new(TermKind.In, Tag) { Values = new Scalar[6_000] };
        TransactionCommand define = new(new([], [OfTags("m", "x", listed)], []));

        log.Add(define with { Budget = new(WorkBudget.DefaultBytes, MaxStateBytes: 500_000) });

        Assert.That(log.Entries[^1].Result, Does.Contain(nameof(LoomErrorCode.NoSpace)));
    }

    [Test]
    public void A_problem_is_noted_although_the_share_is_full()
    {
        using GoldenLog log = new();
        IndexOperation define = OfTags("m", "x");
        log.Add(define);
        GoldenIndexes.FillShare(log);

        log.Add(define with { Action = IndexAction.NoteProblem, Text = new byte[IndexOperation.MaxProblemBytes] });

        Assert.That(log.State.Catalog.All.Single().Problem, Has.Length.EqualTo(CatalogIndex.ShortProblemBytes));
    }

    [TestCase(IndexAction.Build)]
    [TestCase(IndexAction.Sweep)]
    [TestCase(IndexAction.NoteUse)]
    public async Task No_caller_does_the_upkeep_of_an_index(IndexAction action)
    {
        IndexOperation step = IndexOperation.Of(action, Map, "x") with { Records = Map.Records };
        await using LoomStore open = ImmediateNode.OpenStore();
        await using LoomStore guarded = await OpenWithUsersAsync();
        foreach (
            ILoomReplica caller in (ILoomReplica[])
                [open.As(LoomIdentity.Anonymous), guarded.As(LoomIdentity.FromUser("root"))]
        )
        {
            await Assert.ThatAsync(
                () => caller.ApplyAsync(step),
                ErrorCode.IsThrown(LoomErrorCode.InvalidRequest).And.Message.Contains("only the store")
            );
        }

        // Apply does not rely on the proposer.
        using GoldenLog log = new();
        log.Add(new TransactionCommand(new([], [step], [])) { Caller = Caller.Anonymous });
        Assert.That(log.Entries[^1].Result, Does.Contain(nameof(LoomErrorCode.InvalidRequest)));
    }

    [Test]
    public void A_caller_indexes_only_single_records_which_does_not_advance_the_build()
    {
        using GoldenLog log = new();
        IndexOperation define = OfTags("m", "x");
        IndexOperation one = define with { Action = IndexAction.IndexRecord, Text = default };
        log.Add(Tagged(Map.Record("1"u8), tags: 1));
        log.Add(define);

        log.Add(one with { Records = Map.Records });
        Assert.That(log.Entries[^1].Result, Does.Contain(nameof(LoomErrorCode.InvalidRequest)));

        log.Add(one with { Records = KeyRange.Single(Map.Record("1"u8)) });
        Assert.That(log.State.Count(Map.AllFillKeys, 0), Is.EqualTo(1));
        Assert.That(log.State.Catalog.All.Single().IsBuilt, Is.False);
    }

    [Test]
    public void Each_record_that_a_build_cannot_read_is_charged_for_its_exception()
    {
        const int Records = 50;
        using GoldenLog log = new();
        IndexOperation define = OfTags("m", "x");
        log.Add([.. Enumerable.Range(0, Records).Select(id => Put($"m/r/{id}", "no JSON"))]);
        log.Add(define);

        log.Add(define with { Action = IndexAction.Build, Text = default, Records = Map.Records });

        Assert.That(log.LastWork, Is.GreaterThan(Records * Evaluator.ExceptionBytes));
    }

    [TestCase(TermKind.Multiply)]
    [TestCase(TermKind.Convert)]
    public void Each_overflow_is_charged_for_its_exception(TermKind kind)
    {
        const int Elements = 50;
        Term overflows =
            kind == TermKind.Convert
                ? new(kind, new Term(TermKind.Multiply, Read(KeyForms.Double), Read(KeyForms.Double)))
                : new(kind, Read(KeyForms.Decimal), Read(KeyForms.Decimal));
        using GoldenLog log = new();
        log.Add(OfTags("m", "x", overflows with { Form = KeyForms.Decimal }));

        log.Add(Put("m/r/1", $"[{string.Join(',', Enumerable.Repeat("1e20", Elements))}]"));

        Assert.That(log.Entries[^1].Result, Does.Contain("Applied"));
        Assert.That(log.LastWork, Is.GreaterThan(Elements * Evaluator.ExceptionBytes));
    }

    [TestCase(TermKind.Contains)]
    [TestCase(TermKind.IndexOf)]
    [TestCase(TermKind.Replace)]
    public void A_search_of_one_long_text_in_another_is_charged_for_each_position(TermKind kind)
    {
        Term part = new(TermKind.Substring, Tag, Term.Of(Scalar.Of(0)), Term.Of(Scalar.Of(200_000)));
        Term search = kind == TermKind.Replace ? new(kind, Tag, part, Term.Of(Scalar.Of(""))) : new(kind, Tag, part);
        using GoldenLog log = new();
        log.Add(OfTags("m", "x", new(TermKind.Equal, search, Term.True)));

        log.Add(Put("m/r/1", $"[\"{new string('a', 400_000)}\"]"));

        Assert.That(log.Entries[^1].Result, Does.Contain(nameof(LoomErrorCode.RequestTooExpensive)));
    }

    [TestCase(TermKind.Min, 'à')]
    [TestCase(TermKind.Max, 'ü')]
    public void Each_comparison_with_a_long_text_is_charged(TermKind kind, char best)
    {
        Term text = Tag with { Operands = [Element with { Position = 1 }] };
        Term extreme = new(kind, Element, Term.True, text) { Position = 1 };
        using GoldenLog log = new();
        log.Add(OfTags("m", "x", new(TermKind.Length, extreme)));

        log.Add(Put("m/r/1", $"[[\"{new string(best, 10_000)}\"{string.Concat(Enumerable.Repeat(",\"é\"", 100))}]]"));

        Assert.That(log.Entries[^1].Result, Does.Contain(nameof(LoomErrorCode.RequestTooExpensive)));
    }

    /// <summary>A lookup in a list of constants is charged as one term, so it must not pass them all.</summary>
    [Test]
    public void Values_that_differ_only_in_some_bits_have_different_hashes()
    {
        Func<int, Scalar>[] families =
        [
            i => Scalar.Of((Int128)i << 64),
            i => Scalar.Of(((long)i << 32) | (uint)i),
            i => Scalar.Of(new decimal(i, i, 0, isNegative: false, scale: 0)),
            i => Scalar.Of(BitConverter.Int64BitsToDouble(((long)i << 32) | (uint)i)),
        ];
        foreach (Func<int, Scalar> family in families)
        {
            Assert.That(
                Enumerable.Range(1, 1000).DistinctBy(i => family(i).GetHashCode()).Count(),
                Is.GreaterThan(990)
            );
        }
    }

    [Test]
    public void Equal_values_have_equal_hashes()
    {
        Scalar[][] equals =
        [
            [Scalar.Of(1.5m), Scalar.Of(1.500m)],
            [Scalar.Of(0m), Scalar.Of(-0.00m)],
            [Scalar.Of(0.0), Scalar.Of(-0.0)],
            [Scalar.Of(double.NaN), Scalar.Of(-double.NaN)],
            [Scalar.Of(DateTime.UnixEpoch), Scalar.Of(DateTimeOffset.UnixEpoch.ToOffset(TimeSpan.FromHours(2)))],
        ];
        Assert.That(equals.Select(values => values.ToHashSet().Count), Is.All.EqualTo(1));
    }

    [Test]
    public void The_owners_survive_a_checkpoint_and_the_size_of_the_state_is_exact()
    {
        using GoldenLog log = new();
        log.Add(new TransactionCommand(new([], [OfTags("m", "x")], [])) { Caller = new("änn", 1) });
        log.Add(new TransactionCommand(StoredShape.Replace(Map, default, new byte[9000])) { Caller = new("bob", 1) });
        MachineState state = MachineState.Initial with { Catalog = log.State.Catalog };

        byte[] bytes = state.Encode();
        Catalog read = MachineState.Decode(bytes).Catalog;

        Assert.That(bytes, Has.Length.EqualTo(state.EncodedBytes));
        Assert.That(read.All.Single().Owner, Is.EqualTo("änn"));
        Assert.That(read.Shares.LargestOwner, Is.EqualTo("bob"));
        Assert.That(read.Bytes, Is.EqualTo(state.Catalog.Bytes));
    }

    private static Term Read(string form) => new(TermKind.Read, Element) { Form = form };

    /// <summary>Opens a store with authentication, in which each user may use the keys under the user's name.</summary>
    private static async Task<LoomStore> OpenWithUsersAsync(params string[] users)
    {
        LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        await store.Auth.AddUserAsync("root", "a long password");
        await store.Auth.GrantRoleAsync("root", "root");
        foreach (string user in users)
        {
            await store.Auth.AddUserAsync(user, "another password");
            await store.Auth.AddRoleAsync(user);
            await store.Auth.GrantRoleAsync(user, user);
            await store.Auth.GrantPermissionAsync(
                user,
                new Permission(PermissionKind.ReadWrite, KeyRange.Prefix($"{user}/"))
            );
        }

        await store.Auth.EnableAsync();
        return store;
    }
}
