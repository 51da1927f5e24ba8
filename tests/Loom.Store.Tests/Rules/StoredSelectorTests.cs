using System.Text;
using System.Text.Json;
using Loom.Store.Model;
using Loom.Store.Rules;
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
            new([], [.. Enumerable.Range(0, MapChanges.MaxIndexes).Select(i => OfTags("m", $"x{i}"))], [])
        );

        await Assert.ThatAsync(
            () => store.PutAsync(OfTags("m", "more")),
            ErrorCode.IsThrown(LoomErrorCode.OutdatedMap).And.Message.Contains($"{MapChanges.MaxIndexes}")
        );
    }

    [Test]
    public async Task A_selector_is_charged_although_it_gives_only_one_entry()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        IndexTerm first = new(TermKind.Item, new IndexTerm(TermKind.Record));
        await store.PutAsync(OfTags("m", "x", new(TermKind.Length, Tag with { Operands = [first] })));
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
        Random random = new(1);
        string[] values =
        [
            "null",
            "true",
            "-1",
            "1.5",
            "1e400",
            "\"a\"",
            "\"É, a\"",
            "\"2026-01-31\"",
            "\"-01:00:00\"",
            "[]",
            "[1,\"a\"]",
            "{}",
            "{\"a\":\"7\"}",
        ];
        string?[] forms = [null, .. typeof(KeyForms).GetFields().Select(form => (string?)form.GetValue(null))];
        await using LoomStore store = ImmediateNode.OpenStore();
        int applied = 0;
        for (int map = 0; map < 1000 * TestRun.Rounds; map++)
        {
            await store.PutAsync(OfTags($"m{map}", "x", Draw(depth: 2)));
            try
            {
                await store.PutAsync(
                    new PutOperation(
                        Encoding.UTF8.GetBytes($"m{map}/r/1"),
                        Encoding.UTF8.GetBytes($"[{OneOf(values)}]")
                    )
                );
                applied++;
            }
            catch (LoomException refusal) when (refusal.Code == LoomErrorCode.OutdatedMap)
            {
                Assert.That(store.Range(KeyRange.Prefix($"m{map}/i/")).TotalCount, Is.Zero);
            }
        }

        Assert.That(applied / TestRun.Rounds, Is.InRange(50, 950));

        T OneOf<T>(params T[] choices) => choices[random.Next(choices.Length)];

        IndexTerm Draw(int depth)
        {
            TermKind kind =
                depth == 0 ? (TermKind)random.Next(4) : OneOf(TermKind.Read, OneOf(Enum.GetValues<TermKind>()));
            int operands = kind switch
            {
                <= TermKind.Key => 0,
                <= TermKind.IsNull => 1,
                _ => OneOf(1, 2, 2, 3),
            };
            return new(
                kind,
                [.. Enumerable.Range(0, operands).Select(_ => random.Next(50) == 0 ? null! : Draw(random.Next(depth)))]
            )
            {
                Name = OneOf("a", "b", null),
                Position = OneOf(0, 0, 0, 1, 1, int.MaxValue, -1),
                Form = OneOf(forms),
                Value = JsonElement.Parse(OneOf(values)),
                Numbers = OneOf<Dictionary<string, decimal>?>(null, new() { ["a"] = OneOf(1, decimal.MaxValue) }),
            };
        }
    }

    [Test]
    public async Task Only_a_user_with_the_rights_to_a_map_can_define_its_index()
    {
        await using LoomStore store = ImmediateNode.OpenStore(out _, new LoomOptions { PasswordCost = 4 });
        await store.Auth.AddUserAsync("root", "a long password");
        await store.Auth.GrantRoleAsync("root", "root");
        await store.Auth.AddUserAsync("ann", "another password");
        await store.Auth.AddRoleAsync("team");
        await store.Auth.GrantRoleAsync("ann", "team");
        await store.Auth.EnableAsync();
        ILoomReplica ann = store.As(LoomIdentity.FromUser("ann"));

        foreach (string prefix in (string[])["m/.indexes/", "m/r/", "m/i/"])
        {
            await Assert.ThatAsync(
                () => ann.PutAsync(OfTags("m", "x")),
                ErrorCode.IsThrown(LoomErrorCode.PermissionDenied).And.Message.Contains(prefix)
            );
            await store.Auth.GrantPermissionAsync(
                "team",
                new Permission(PermissionKind.ReadWrite, KeyRange.Prefix(prefix))
            );
        }

        await ann.PutAsync(OfTags("m", "x"));
    }

    [Test]
    public async Task A_key_whose_name_is_no_id_has_no_effect_on_other_keys()
    {
        await using LoomStore store = ImmediateNode.OpenStore();
        await store.PutAsync("m/.indexes/x", 1);
        await store.PutAsync("m/i/1", 1);
        await store.PutAsync("m/r/1", "no JSON");

        await store.DeleteAsync("m/.indexes/x");

        Assert.That(store.Range(KeyRange.Prefix("m/")).TotalCount, Is.EqualTo(2));
    }
}
