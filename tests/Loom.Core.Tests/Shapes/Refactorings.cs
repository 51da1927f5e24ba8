using System.Linq.Expressions;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Loom.Core.Tests.Shapes;

/// <summary>Two releases that differ by one usual refactoring.</summary>
/// <param name="Name">What was done.</param>
/// <param name="Old">The release in production.</param>
/// <param name="New">The release after the refactoring.</param>
/// <param name="Advice">A part of the refusal, or null if the change is safe.</param>
/// <param name="Fixed">The new release after it has followed that advice.</param>
internal sealed record Refactoring(
    string Name,
    IRelease Old,
    IRelease New,
    string? Advice = null,
    IRelease? Fixed = null
)
{
    public override string ToString() => Name;
}

internal static class Refactorings
{
    public static IEnumerable<Refactoring> All => [.. Safe, .. Declared, .. Converted];

    private static Release<int, Account> Plain => Keyed(id => id);

    private static Release<int, Payment> Cards => R<Payment>(n => new Payment.Card(n), x => x.Amount).Unindexed();

    private static Release<int, MorePayments> MoreCards =>
        R<MorePayments>(n => new MorePayments.Credit(n), x => x.Amount).Unindexed();

    private static Refactoring[] Safe =>
        [
            new("add a member with a default", Plain, R<English>(n => new(n), x => x.Amount)),
            new("add a large number", Plain, R<WithLimit>(n => new(n), x => x.Amount)),
            new("add a list and an object", Plain, R<WithLists>(n => new(n), x => x.Amount)),
            new("add parameters without defaults", Plain, R<Priced>(n => new(n, 5, "1", ["a"]), x => x.Amount)),
            new("add a member of its own type", Plain, R<Tree>(n => new(n), x => x.Amount)),
            new("remove a member that has a default", R<English>(n => new(n), x => x.Amount), Plain),
            new(
                "reorder members",
                R<English>(n => new(n), x => x.Amount),
                R<Reordered>(n => new(Amount: n), x => x.Amount)
            ),
            new(
                "change a default that no record uses",
                R<English>(n => new(n), x => x.Amount),
                R<French>(n => new(n), x => x.Amount)
            ),
            new(
                "give a required member a default",
                R<Needy>(n => new(n, "en"), x => x.Amount),
                R<English>(n => new(n), x => x.Amount)
            ),
            new("add a computed property", Plain, R<WithComputed>(n => new(n), x => x.Amount)),
            new(
                "remove a computed property in a list",
                R<List<WithComputed>>(n => [new(n)], x => x[0].Amount),
                R<List<Account>>(n => [new(n)], x => x[0].Amount)
            ),
            new("make a record a class", Plain, R<Settable>(n => new() { Amount = n }, x => x.Amount)),
            new("make a record a struct", Plain, R<Struct>(n => new(n), x => x.Amount)),
            new("move a member to a base class", Plain, R<Inheriting>(n => new() { Amount = n }, x => x.Amount)),
            new("make a property a field", Plain, R<PublicField>(n => new() { Amount = n }, x => x.Amount)),
            new("add a backing field of the same name", Plain, R<SameField>(n => new() { Amount = n }, x => x.Amount)),
            new("widen an integer", Plain, R<Of<long>>(n => new(n), x => (int)x.Amount).Unindexed()),
            new("make a number nullable", Plain, R<Of<int?>>(n => new(n), x => x.Amount!.Value)),
            new(
                "make a list an array",
                R<List<Account>>(n => [new(n)], x => x[0].Amount),
                R<Account[]>(n => [new(n)], x => x[0].Amount)
            ),
            new("add a value to an enum", R<Stage>(n => (Stage)n, x => (int)x), R<Longer>(n => (Longer)n, x => (int)x)),
            new(
                "reorder an enum that is stored by name",
                R<Stage>(n => (Stage)n, x => (int)x),
                R<Turned>(n => (Turned)(2 - n), x => 2 - (int)x).Unindexed()
            ),
            new(
                "rename a value that is stored by number",
                R<Stage>(n => (Stage)n, x => (int)x).With(ClassesJson.Default.Options),
                R<Reworded>(n => (Reworded)n, x => (int)x).With(ClassesJson.Default.Options)
            ),
            new("add a derived type", Cards, MoreCards),
            new("take the web defaults", Plain, Plain.With(JsonSerializerOptions.Web)),
            new(
                "set any options beside an enum",
                R<Stage>(n => (Stage)n, x => (int)x),
                R<Stage>(n => (Stage)n, x => (int)x).With(new())
            ),
            new("take a context", Plain, R<WithComputed>(n => new(n), x => x.Amount).With(ClassesJson.Default.Options)),
            new("widen the key", Plain, Keyed(id => (long)id)),
            new("wrap the key in an id", Plain, Keyed(id => new UserId(id))),
        ];

    private static Refactoring[] Declared =>
        [
            new(
                "rename a property",
                Plain,
                R<Renamed>(n => new(n), x => x.Balance),
                "Renamed.Balance, put [property: JsonPropertyName(\"Amount\")]",
                R<RenamedFixed>(n => new(n), x => x.Balance)
            ),
            new(
                "rename a property in a list",
                R<List<Account>>(n => [new(n)], x => x[0].Amount),
                R<List<Renamed>>(n => [new(n)], x => x[0].Balance),
                "[property: JsonPropertyName(\"Amount\")]",
                R<List<RenamedFixed>>(n => [new(n)], x => x[0].Balance)
            ),
            new(
                "rename a private field",
                R<Items>(n => new(n), x => x.First()).Unindexed(),
                R<Lines>(n => new(n), x => x.First()).Unindexed(),
                "Lines._lines, put [JsonPropertyName(\"Items\")]",
                R<LinesFixed>(n => new(n), x => x.First()).Unindexed()
            ),
            new(
                "add a backing field of another name",
                Plain,
                R<OtherField>(n => new() { Amount = n }, x => x.Amount),
                "_value, put [JsonPropertyName(\"Amount\")]",
                R<OtherFieldFixed>(n => new() { Amount = n }, x => x.Amount)
            ),
            new(
                "replace a member",
                R<English>(n => new(n), x => x.Amount),
                R<Pair<bool>>(n => new(n), x => x.Amount),
                "[LoomRemoved(\"Language\")] on Pair",
                R<ReplacedFixed>(n => new(n), x => x.Amount)
            ),
            new(
                "add a required member",
                Plain,
                R<Needy>(n => new(n, "en"), x => x.Amount),
                "[property: DefaultValue(\"\")]",
                R<NeedyFixed>(n => new(n, "en"), x => x.Amount)
            ),
            new(
                "add a new id",
                Plain,
                R<WithId>(n => new(n), x => x.Amount),
                "DefaultValue(typeof(Guid), \"00000000-0000-0000-0000-000000000000\")",
                R<WithIdFixed>(n => new(n), x => x.Amount)
            ),
            new(
                "add the present day",
                Plain,
                R<WithDay>(n => new(n), x => x.Amount),
                "DefaultValue(typeof(DateTime), \"0001-01-01T00:00:00\")",
                R<Pair<DateTime>>(n => new(n), x => x.Amount)
            ),
            new(
                "rename a value of an enum",
                R<Stage>(n => (Stage)n, x => (int)x),
                R<Reworded>(n => (Reworded)n, x => (int)x),
                "[JsonStringEnumMemberName(\"Sent\")]",
                R<RewordedFixed>(n => (RewordedFixed)n, x => (int)x)
            ),
            new(
                "remove a value of an enum",
                R<Longer>(n => (Longer)n, x => (int)x),
                R<Stage>(n => (Stage)n, x => (int)x),
                "[LoomRemoved(\"Lost\")]",
                R<ShorterFixed>(n => (ShorterFixed)n, x => (int)x)
            ),
            new(
                "reorder an enum that is stored by number",
                R<Stage>(n => (Stage)n, x => (int)x).With(ClassesJson.Default.Options),
                R<Turned>(n => (Turned)(2 - n), x => 2 - (int)x).Unindexed().With(ClassesJson.Default.Options),
                "Sent = 2",
                R<TurnedFixed>(n => (TurnedFixed)n, x => (int)x).With(ClassesJson.Default.Options)
            ),
            new(
                "rename a derived type",
                Cards,
                R<RenamedPayment>(n => new RenamedPayment.Credit(n), x => x.Amount).Unindexed(),
                "keep \"card\"",
                MoreCards
            ),
            new(
                "set a naming policy",
                Plain,
                Plain.With(new() { PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower }),
                "PropertyNamingPolicy",
                Plain.With(new())
            ),
            new(
                "reorder the enum of a key",
                Keyed(id => (Stage)id),
                Keyed(id => (Turned)(2 - id)),
                "Sent = 2",
                Keyed(id => (TurnedFixed)id)
            ),
            new(
                "swap the ids in a key",
                Keyed(id => (new ShopId(7), new UserId(id))),
                Keyed(id => (new UserId(id), new ShopId(7))),
                "Restore the old order",
                Keyed(id => (new ShopId(7), new UserId(id)))
            ),
            new(
                "hide a field behind a context",
                Plain,
                R<PublicField>(n => new() { Amount = n }, x => x.Amount).With(ClassesJson.Default.Options).Unindexed(),
                "public property with a setter",
                R<Settable>(n => new() { Amount = n }, x => x.Amount).With(ClassesJson.Default.Options)
            ),
            new(
                "widen a combination of flags",
                R<Rights>(n => (Rights)(n + 1), x => (int)x - 1).Unindexed(),
                R<MoreRights>(n => (MoreRights)(n + 1), x => (int)x - 1).Unindexed(),
                "Keep All as it was",
                R<MoreRightsFixed>(n => (MoreRightsFixed)(n + 1), x => (int)x - 1).Unindexed()
            ),
            new(
                "make an integer a decimal",
                Plain,
                R<Of<decimal>>(n => new(n), x => (int)x.Amount).Unindexed(),
                "[property: LoomFormerType(typeof(int))] on Of.Amount",
                R<Was<decimal>>(n => new(n), x => (int)x.Amount).Unindexed()
            ),
            new("make the key a string", Plain, Keyed(id => $"{id}"), "Undo that change", Plain),
            new("add a part to the key", Plain, Keyed(id => (1, id)), "Undo that change", Plain),
        ];

    private static Refactoring[] Converted =>
        [
            Versioned("move a member into a new object", Plain, R<Nested>(n => new(new(n)), x => x.Money!.Amount)),
            Versioned(
                "move a member into an old object",
                R<Pair<Nothing>>(n => new(n), x => x.Amount),
                R<Moved>(n => new(new(n)), x => x.Extra!.Amount)
            ),
            Versioned("flatten an object", R<Nested>(n => new(new(n)), x => x.Money!.Amount), Plain),
            Versioned("split a member", Plain, R<Split>(n => new(0, n), x => x.Cents)),
            Versioned("make a number a text", Plain, R<Of<string>>(n => new(new('x', n)), x => x.Amount.Length)),
            Versioned("make a number an enum", Plain, R<Of<Stage>>(n => new((Stage)n), x => (int)x.Amount)),
            Versioned("make a number a list", Plain, R<Of<int[]>>(n => new([n]), x => x.Amount[0])),
            Versioned("wrap a number in an id", Plain, R<Of<UserId>>(n => new(new(n)), x => x.Amount.Value)),
            Versioned("narrow an integer", Plain, R<Of<short>>(n => new((short)n), x => x.Amount)),
            Versioned("forbid null", R<Of<int?>>(n => new(n), x => x.Amount!.Value), Plain),
            Versioned(
                "make a decimal a double",
                R<decimal>(n => n, x => (int)x).Unindexed(),
                R<double>(n => n, x => (int)x)
            ),
            Versioned(
                "give a time an offset",
                R<DateTime>(n => DateTime.UnixEpoch.AddHours(n), x => x.Hour).Unindexed(),
                R<DateTimeOffset>(n => DateTimeOffset.UnixEpoch.AddHours(n), x => x.Hour)
            ),
            Versioned(
                "make a list a set",
                R<List<int>>(n => [n], x => x[0]),
                R<HashSet<int>>(n => [n], x => x.Single())
            ),
            Versioned(
                "change the key of a dictionary",
                R<Dictionary<string, int>>(n => new() { ["a"] = n }, x => x["a"]).Unindexed(),
                R<Dictionary<int, int>>(n => new() { [1] = n }, x => x[1])
            ),
            Versioned(
                "rename the discriminator",
                Cards,
                R<TaggedPayment>(n => new TaggedPayment.Card(n), x => x.Amount)
            ),
            Versioned("add a converter", Plain, Plain.With(new() { Converters = { new InCents() } })),
            Versioned(
                "write numbers as text",
                Plain,
                Plain.With(
                    new()
                    {
                        NumberHandling = JsonNumberHandling.WriteAsString | JsonNumberHandling.AllowReadingFromString,
                    }
                )
            ),
            Versioned(
                "take a context beside an enum",
                R<Stage>(n => (Stage)n, x => (int)x),
                R<Stage>(n => (Stage)n, x => (int)x).With(ClassesJson.Default.Options)
            ),
            Versioned("take MessagePack", Plain, Plain.Packed()),
            Versioned(
                "rename a property in MessagePack",
                Plain.Packed(),
                R<Renamed>(n => new(n), x => x.Balance).Packed()
            ),
        ];

    private static Release<int, T> R<T>(Func<int, T> make, Expression<Func<T, int>> read) => new(id => id, make, read);

    private static Release<TKey, Account> Keyed<TKey>(Func<int, TKey> keyOf)
        where TKey : notnull => new(keyOf, n => new(n), x => x.Amount);

    private static Refactoring Versioned<TOld, TNew>(string name, Release<int, TOld> old, Release<int, TNew> next) =>
        new(name, old, next.Unindexed(), "SetVersion(2), ReadVersion and KeepWritingVersion", next.Converting(old));
}
