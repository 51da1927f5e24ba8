using Loom.Core.Model;
using Loom.Store.Commands;
using static Loom.Store.Tests.Golden.GoldenLog;

namespace Loom.Store.Tests.Golden;

/// <summary>The script of the golden log for the conditions on the matches of a query.</summary>
internal static class GoldenMatches
{
    private static readonly MapKeys Map = new("m");

    private static readonly Term Age = new(
        TermKind.Read,
        new Term(TermKind.RequiredMember, new Term(TermKind.Record)) { Name = "Age" }
    )
    {
        Form = KeyForms.Integer,
    };

    private static readonly MatchCondition Adults = new(
        [new(TermKind.Less, Number(17), Age)],
        RowOrder.OfKeys,
        Version: 1
    );

    public static void Conditions(GoldenLog log)
    {
        log.Add(Person("a", 5), Person("b", 30), Person("c", 40), Person("d", 6));
        Check(log, Adults);
        Check(log, Adults, Person("a", 6), Person("e", 7), Delete("m/r/d"), Put("n/r/a", """{"Age":50}"""));
        Check(log, Adults, Person("a", 18));
        Check(log, Adults, Person("f", 20));

        // Only present values count. Other conditions protect the records that have matched.
        Check(log, Adults, Person("a", 17));
        Check(log, Adults, Delete("m/r/f"));
        Check(log, Adults, Person("f", 20), Delete("m/r/f"));
        Check(log, Adults, Person("a", 1), Person("a", 2));

        // What the stored bytes cannot tell counts as a match.
        foreach (string value in (string[])["{}", "no JSON", """{"Age":"old"}"""])
        {
            Check(log, Adults, Put("m/r/g", value));
            log.Add(Delete("m/r/g"));
        }

        Check(log, Adults with { Version = 2 }, Person("a", 3));
        Term ratio = new(TermKind.Divide, Number(1), Age) { Form = KeyForms.Integer, Bits = 32 };
        Check(log, Adults with { Filter = [new(TermKind.Less, Number(5), ratio)] }, Person("a", 4));
        Check(log, Adults with { Filter = [new(TermKind.Less, Number(5), ratio)] }, Person("a", 0));

        MatchCondition page = Adults with
        {
            Order = new([new(Age, IsDescending: true)]),
            After = PlaceOf("c", 40),
            Last = PlaceOf("b", 30),
        };
        foreach (
            Operation change in (Operation[])[Person("c", 40), Person("c2", 40), Person("b", 30), Person("b2", 30)]
        )
        {
            Check(log, page, change);
        }

        Malformed(log);
        AtTheLimits(log);
    }

    private static Term Number(long value) => Term.Of(Scalar.Of(value));

    private static RowPlace PlaceOf(string id, int age) => new([Scalar.Of(age)], Utf8(id));

    private static PutOperation Person(string id, int age, int padding = 0) =>
        Put($"m/r/{id}", FormattableString.Invariant($$"""{"Age":{{age}},"Text":"{{new string('x', padding)}}"}"""));

    /// <summary>Applies each change in an entry of its own, and then a transaction that has read before them.</summary>
    private static void Check(GoldenLog log, MatchCondition condition, params Operation[] changes)
    {
        Compare since = condition.Since(new(log.Revision), Map.Records);
        Array.ForEach(changes, change => log.Add(change));
        Add(log, since);
    }

    private static void Add(GoldenLog log, params Compare[] conditions) =>
        log.Add(new TransactionCommand(new(conditions, [Put("done")], [])));

    private static void Malformed(GoldenLog log)
    {
        Compare valid = Adults.Since(new(log.Revision), Map.Records);
        Add(log, valid with { Value = Utf8("{}") });
        Add(log, valid with { Value = Utf8("""{"Filter":[null],"Order":{"Keys":[]}}""") });
        Add(log, valid with { Range = Map.Whole });
        Add(log, valid with { Target = CompareTarget.Count });
        Add(log, valid with { Number = 0 });
        Add(log, valid with { Number = long.MaxValue });
    }

    private static void AtTheLimits(GoldenLog log)
    {
        Compare since = Adults.Since(new(log.Revision), Map.Records);
        log.Add(Person("a", 1));
        log.Add(new CompactCommand(log.Revision));
        Add(log, since);

        since = Adults.Since(new(log.Revision), Map.Records);
        log.Add([.. Enumerable.Range(0, 8192).Select(id => Person(FormattableString.Invariant($"n{id}"), 1))]);
        Add(log, since);
        Add(log, since, since, since);
        log.Add(Person("a", 2));
        Add(log, since);

        since = Adults.Since(new(log.Revision), Map.Records);
        for (int i = 0; i < 3; i++)
        {
            log.Add([
                .. Enumerable
                    .Range(0, 4)
                    .Select(id => Person(FormattableString.Invariant($"large{i}{id}"), 1, padding: 1 << 20)),
            ]);
            Add(log, since);
        }
    }
}
