using System.Text;
using System.Text.Json;
using Loom.Core.Model;
using Loom.Store.Mvcc;
using Loom.TestSupport;
using NUnit.Framework;
using static Loom.TestSupport.RawIndexes;

namespace Loom.Store.Tests.Rules;

/// <summary>Any caller that may write a map may define an index, and each replica then evaluates it (rule X6).</summary>
internal sealed class StoredSelectorTests
{
    private static readonly byte[] Record = [.. "m/r/1"u8];

    [Test]
    public async Task A_map_has_a_limited_number_of_indexes()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.TransactAsync(
            new([], [.. Enumerable.Range(0, Catalog.MaxIndexesOfMap).Select(i => OfTags("m", $"x{i}"))], [])
        );

        await Assert.ThatAsync(
            () => store.ApplyAsync(OfTags("m", "more")),
            ErrorCode.IsThrown(LoomErrorCode.TooManyIndexes).And.Message.Contains($"{Catalog.MaxIndexesOfMap}")
        );
        await store.Map<int, int>("m").DropIndexAsync("x0");
        await store.ApplyAsync(OfTags("m", "more"));
    }

    [Test]
    public async Task A_selector_is_charged_although_it_gives_only_one_entry()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Term first = new(TermKind.Item, new Term(TermKind.Record));
        await store.ApplyAsync(OfTags("m", "x", new(TermKind.Length, Tag with { Operands = [first] })));
        string[] texts = [new('x', 100_000), .. Enumerable.Repeat("", 1000)];

        await Assert.ThatAsync(
            () => store.PutAsync(new PutOperation(Record, JsonSerializer.SerializeToUtf8Bytes(texts))),
            ErrorCode.IsThrown(LoomErrorCode.RequestTooExpensive)
        );
    }

    [Test]
    [Category(Tier.Slow)]
    public async Task Random_definitions_and_records_are_applied_or_refused_and_stop_no_replica()
    {
        RandomTerms random = new(seed: 1);
        await using LoomStore store = ImmediateNode.OpenStore();
        int applied = 0;
        for (int map = 0; map < 1000 * TestRun.Rounds; map++)
        {
            try
            {
                await store.ApplyAsync(OfTags($"m{map}", "x", random.Draw(depth: 2)));
                await store.PutAsync(new PutOperation(Encoding.UTF8.GetBytes($"m{map}/r/1"), random.DrawRecord()));
                applied++;
            }
            catch (LoomException refusal)
                when (refusal.Code is LoomErrorCode.OutdatedMap or LoomErrorCode.InvalidRequest)
            {
                Assert.That(store.Range(KeyRange.Prefix($"m{map}/")).TotalCount, Is.Zero);
            }

            await store.Map<int, int>($"m{map}").DropIndexAsync("x");
        }

        Assert.That(applied / TestRun.Rounds, Is.InRange(50, 950));
    }

    /// <summary>Any other exception would fail the member that applies a write, or that runs the step of a query.</summary>
    [Test]
    public void A_complete_term_throws_only_errors_that_count_as_caused_by_its_input()
    {
        RandomTerms random = new(seed: 2);
        HashSet<TermKind> computed = [];
        for (int i = 0; i < 15_000 * TestRun.Rounds; i++)
        {
            Term term = random.Draw(depth: 3);
            byte[] record = random.DrawRecord();
            if (!Term.IsComplete(term))
            {
                continue;
            }

            try
            {
                SelectorRun.On("1"u8.ToArray(), record).ValuesOf(new([term], new(TermKind.Record)));
                computed.Add(term.Kind);
            }
            catch (Exception error)
            {
                Assert.That(Evaluator.IsCausedByInput(error), () =>
                    $"{term} on {Encoding.UTF8.GetString(record)}: {error}"
                );
            }
        }

        // No index can hold the JSON of a record.
        Assert.That(computed, Is.SupersetOf(Enum.GetValues<TermKind>().Except([TermKind.Record])));
    }

    [Test]
    public async Task Only_a_user_with_the_rights_to_a_map_can_read_define_or_drop_its_index()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        await store.Auth.AddUserAsync("root", "a long password");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", "another password");
        await store.Auth.AddRoleAsync("team");
        await store.Auth.GrantRoleAsync("ann", "team");
        await store.Auth.EnableAsync();
        ILoomReplica ann = store.As(LoomIdentity.FromUser("ann"));

        // The right to keys that look like the positions of entries reveals nothing.
        await store.Auth.GrantPermissionAsync(
            "team",
            new Permission(PermissionKind.ReadWrite, KeyRange.Prefix("m/i/"))
        );
        RangeQuery entries = EntriesOf("m", "x");
        Compare count = new(entries.Range, CompareTarget.Count, CompareOperator.Equal) { Source = RangeSource.Index };
        Func<Task>[] reads =
        [
            () => ann.RangeAsync(entries).AsTask(),
            () => ann.RangeAsync(StoredIndex.Query(KeyRange.Prefix("m/"))).AsTask(),
            () => ann.TransactAsync(new([count], [], [])),
            () => ann.TransactAsync(new([], [new RangeOperation(entries)], [])),
        ];
        foreach (Func<Task> read in reads)
        {
            await Assert.ThatAsync(() => read(), ErrorCode.IsThrown(LoomErrorCode.PermissionDenied));
        }

        foreach (string prefix in (string[])["m/r/", "m/"])
        {
            await Assert.ThatAsync(
                () => ann.ApplyAsync(OfTags("m", "x") with { Action = IndexAction.Drop }),
                ErrorCode.IsThrown(LoomErrorCode.PermissionDenied)
            );
            await Assert.ThatAsync(
                () => ann.ApplyAsync(OfTags("m", "x")),
                ErrorCode.IsThrown(LoomErrorCode.PermissionDenied).And.Message.Contains(prefix)
            );
            await store.Auth.GrantPermissionAsync(
                "team",
                new Permission(PermissionKind.ReadWrite, KeyRange.Prefix(prefix))
            );
        }

        await ann.ApplyAsync(OfTags("m", "x"));
    }

    [Test]
    public async Task A_catalog_full_of_shapes_refuses_only_new_maps_and_the_advice_works()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.Map<int, int>("known").PutAsync(1, 1);
        int maps = 0;
        for (int bytes = StoredShape.MaxBytes; bytes > 0; bytes /= 4)
        {
            await Assert.ThatAsync(() => FillAsync(bytes), ErrorCode.IsThrown(LoomErrorCode.TooManyShapes));
        }

        await store.Map<int, long>("known").PutAsync(1, 2);
        await Assert.ThatAsync(
            () => store.Map<int, int>("new").PutAsync(1, 1),
            ErrorCode.IsThrown(LoomErrorCode.TooManyShapes)
        );
        await new LoomMap<int, int>(store, "new", new LoomMapOptions { ChecksShape = false }).PutAsync(1, 1);
        await store.TransactAsync(StoredShape.Replace(new("m0"), new byte[StoredShape.MaxBytes], next: default));
        await store.Map<int, int>("new").PutAsync(1, 1);

        async Task FillAsync(int bytes)
        {
            while (maps < 100)
            {
                await store.TransactAsync(StoredShape.Replace(new($"m{maps++}"), old: default, new byte[bytes]));
            }
        }
    }

    [Test]
    public async Task The_catalog_has_a_limited_size()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        Term large = Tag with { Name = new string('x', 60_000) };
        async Task FillAsync()
        {
            for (int map = 0; map <= CatalogShares.MaxBytes / 60_000; map++)
            {
                await store.ApplyAsync(OfTags($"m{map}", "x", large));
            }
        }

        await Assert.ThatAsync(FillAsync, ErrorCode.IsThrown(LoomErrorCode.TooManyIndexes));
    }

    [Test]
    public async Task Malformed_requests_about_indexes_are_refused()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        IndexOperation define = OfTags("m", "x");
        PutOperation put = Tagged(Record, 1);
        RangeQuery entries = EntriesOf("m", "x");
        Operation[][] requests =
        [
            [define, put],
            [put, define],
            [define, define with { Action = IndexAction.Drop }],
            [new NestedOperation(new([], [define], []))],
            [define with { Index = "other"u8.ToArray() }],
            [define with { Text = "{}"u8.ToArray() }],
            [OfTags("m/r", "x")],
            [OfTags("m", "x/y")],
            [define with { Action = IndexAction.Build, Records = KeyRange.From("m/r/") }],
            [put with { RequiredIndexes = new byte[] { 0, 9 } }],
            [put, new RangeOperation(entries)],
            [new RangeOperation(entries with { Range = KeyRange.From("m/i/x/") })],
            [new RangeOperation(entries with { SortTarget = SortTarget.Value })],
        ];

        foreach (Operation[] request in requests)
        {
            await Assert.ThatAsync(
                () => store.TransactAsync(new([], request, [])),
                ErrorCode.IsThrown(LoomErrorCode.InvalidRequest)
            );
        }
    }
}
