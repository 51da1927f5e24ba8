using System.Collections.Concurrent;
using Loom.EntityFrameworkCore.Execution;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Translation;

/// <summary>Computes a function of a query from the values of its arguments.</summary>
internal delegate object? FunctionBody(object?[] arguments, PlanRun run);

/// <summary>The functions that a query can call. EF Core rebuilds the nodes of functions, so each is found by its name.</summary>
internal static class Functions
{
    /// <summary>Reads a JSON array as a table with the columns <see cref="IndexColumn"/> and <see cref="ValueColumn"/>.</summary>
    /// <remarks>Each other column of that table is a member of the element.</remarks>
    public const string Each = "EACH";

    public const string IndexColumn = "$index";
    public const string ValueColumn = "$value";

    /// <summary>Takes a document, a new part, a null with the mapping of that part, and the steps of its path.</summary>
    public const string JsonSet = "JSON_SET";

    /// <summary>An aggregate that takes a value, a separator, and then pairs of a key to sort by and whether it ascends.</summary>
    public const string StringAggregate = "STRING_AGG";

    /// <summary>Takes a hash set of tuples, and the items of one tuple.</summary>
    public const string InTuples = "IN_TUPLES";

    /// <summary>Takes a number that is stored as one of another type, and casts it back.</summary>
    public const string CastBack = "CAST_BACK";

    public const string Greatest = "GREATEST";
    public const string Least = "LEAST";
    public const string ByteLength = "LENGTH";
    public const string ConcatWithSeparator = "CONCAT_WS";

    private static readonly ConcurrentDictionary<string, FunctionBody> Known = new()
    {
        ["RAND"] = static (_, _) => Random.Shared.NextDouble(),
        ["NULLIF"] = static (all, _) => ValueEquality.Same(all[0], all[1]) ? null : all[0],
        [InTuples] = static (all, _) => Values.Box(((HashSet<object?>)all[0]!).Contains(all[1..])),
        [Greatest] = static (all, _) => all.OfType<object>().Max(Values.Order),
        [Least] = static (all, _) => all.OfType<object>().Min(Values.Order),
        [ByteLength] = static (all, _) => (all[0] as byte[])?.Length,
        [ConcatWithSeparator] = static (all, _) =>
            all.Skip(2)
                .Aggregate(TextOf(all[1]), (text, next) =>
                    Texts.Concat(Texts.Concat(text, TextOf(all[0])), TextOf(next))
                ),
    };

    /// <summary>Adds a function, unless one has this name. There is at most one for each allowed method of .NET.</summary>
    public static void Add(string name, Func<FunctionBody> create) =>
        Known.GetOrAdd(name, static (_, one) => one(), create);

    public static FunctionBody Find(string name) =>
        Known.GetValueOrDefault(name)
        ?? throw new NotSupportedException(
            $"Loom has no database function {name}. Write it in LINQ, or call it after AsEnumerable()."
        );

    private static string TextOf(object? value) => value is null ? "" : Values.AsText(value);
}
