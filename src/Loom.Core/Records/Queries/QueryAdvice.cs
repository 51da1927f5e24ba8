using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Finds the index that would serve a query better than its plan has, and writes the line that adds it.</summary>
/// <remarks>The parts of that index are the values that the query fixes, and then those of its sort, or else one that it bounds.</remarks>
internal static class QueryAdvice
{
    private const int MaxParts = 7;

    /// <summary>Returns a line of C#, or a sentence about an index that exists, or null if no index would help.</summary>
    /// <param name="map">The map.</param>
    /// <param name="query">The query.</param>
    /// <param name="plan">The plan by which it has run.</param>
    /// <param name="passedOver">The indexes that it could not use.</param>
    /// <param name="isForLog">Whether to leave out the details of a mismatch, which name a record.</param>
    public static string? For(
        IQueriedMap map,
        StoreQuery query,
        QueryPlan plan,
        IEnumerable<IndexLayout> passedOver,
        bool isForLog = false
    )
    {
        if (plan.IsUnique)
        {
            return null;
        }

        QueryPlanner planner = new(map, query);
        if (passedOver.FirstOrDefault(index => planner.By(index).Any(other => !plan.Covers(other))) is not { } unused)
        {
            return MissingIndex(map, query, plan, mustReadFewer: false);
        }

        string reason = unused.Mismatch switch
        {
            null =>
                "It is still being built, or lacks a record. `loom map indexes` shows its state. If that does not list it, call its RebuildAsync, which builds it or says why it cannot.",
            _ when isForLog => "The application reads other values than are stored. ExplainAsync names the record.",
            var mismatch => mismatch,
        };
        return $"The index '{unused.Name}' would help, but cannot be used yet. {reason}";
    }

    /// <summary>Returns the line that adds a better index than the map has, or null if there is none.</summary>
    /// <param name="map">The map.</param>
    /// <param name="query">The query.</param>
    /// <param name="plan">The plan that was chosen for it.</param>
    /// <param name="mustReadFewer">Whether to ignore an index that would only spare the sort of a query without a limit.</param>
    public static string? MissingIndex(IQueriedMap map, StoreQuery query, QueryPlan plan, bool mustReadFewer)
    {
        if (plan.IsUnique || SelectorFor(query) is not { } selector)
        {
            return null;
        }

        // Another index that was not chosen may serve as much. Then the counts have spoken against it.
        QueryPlanner planner = new(map, query);
        QueryPlan[] known = [plan, planner.ByKeys(), .. map.Indexes.Added.SelectMany(planner.By)];

        // Without a limit, the order of an index spares no read. No one needs an index just for the order of the keys then.
        bool ignoresOrder = query.Take is null && (mustReadFewer || query.Order.Keys is []);
        return planner.By(IndexLayout.Of(new("advice", "", IsUnique: false, selector))).Any(IsBetter)
            ? LineOf(selector, map) + RemarkOn(selector, map)
            : null;

        bool IsBetter(QueryPlan wanted) =>
            !Array.Exists(known, other =>
                ignoresOrder ? other.Served.IsSupersetOf(wanted.Served) : other.Covers(wanted)
            );
    }

    private static IndexSelector? SelectorFor(StoreQuery query)
    {
        Term[] conditions = Logic.PartsOf(query.Filter);
        Constraint[] limits =
        [
            .. conditions
                .Select(condition => Constraint.Of(condition).FirstOrDefault(one => CanWrite(one.Subject)))
                .OfType<Constraint>(),
        ];
        List<Term> parts =
        [
            .. limits
                .Where(one => one.Kind == ConstraintKind.OneOf)
                .OrderBy(one => one.Subject.Kind == TermKind.EnumName ? one.Values.Length / 2 : one.Values.Length)
                .Select(one => one.Subject),
        ];

        SortKey[] sort = query.Grouping is null ? query.Order.Keys : [];
        Term[] sorted =
        [
            .. sort.TakeWhile(key =>
                    key.IsDescending == sort[0].IsDescending && CanWrite(key.Term) && key.Term.Numbers is null
                )
                .Select(key => key.Term),
        ];

        // An index holds the name of an enum, and so has not the order of its numbers.
        IEnumerable<Term> bounded = limits
            .Where(one => one.Kind != ConstraintKind.OneOf && one.Subject.Numbers is null)
            .OrderBy(one => one.Kind == ConstraintKind.NotNull)
            .Select(one => one.Subject)
            .Take(1);
        parts.AddRange(sorted.Length > 0 && (query.Take is not null || !bounded.Any()) ? sorted : bounded);

        (Term List, Term Element)[] lists =
        [
            .. from loop in conditions
            where loop is { Kind: TermKind.Any, Position: 0 } && CanWrite(loop.Operands[0])
            from inner in Logic.PartsOf(loop.Operands[1])
            where
                inner.Kind == TermKind.In
                && CanWrite(inner.Operands[0], inList: true)
                && inner.Has(term => term.Kind == TermKind.Element)
            select (loop.Operands[0], inner.Operands[0]),
        ];
        return lists is [var (list, element), ..] ? new([element, .. parts.Distinct().Take(MaxParts - 1)], list)
            : parts.Count > 0 ? new([.. parts.Distinct().Take(MaxParts)])
            : null;
    }

    private static bool CanWrite(Term term, bool inList = false) =>
        CodeOf(term, isKeyTuple: false) is not null && (inList || !term.Has(one => one.Kind == TermKind.Element));

    private static string LineOf(IndexSelector selector, IQueriedMap map)
    {
        string[] codes = [.. selector.Parts.Select(part => CodeOf(part, map.KeyParts.Length > 1)!)];
        string name = string.Join('-', selector.Parts.Select(part => NameOf(part) ?? NameOf(selector.Each) ?? "key"))
            .ToLowerInvariant();
        while (map.Indexes.Added.Any(index => index.Name == name))
        {
            name += "2";
        }

        string parameters = selector.Parts.Any(part => part.Has(term => term.Kind == TermKind.Key)) ? "(key, x)" : "x";
        if (selector.Each is { } list)
        {
            string elements =
                CodeOf(list, isKeyTuple: false) + (codes[0] == "item" ? "" : $".Select(item => {codes[0]})");
            return $"AddListIndex(\"{name}\", x => {elements}{(codes.Length > 1 ? $", {parameters} => {Joined(codes[1..])}" : "")});";
        }

        return parameters == "x" && codes.Length <= 3
            ? $"AddIndex(\"{name}\", {string.Join(", ", codes.Select(code => "x => " + code))});"
            : $"AddIndex(\"{name}\", {parameters} => {Joined(codes)});";

        static string Joined(string[] codes) =>
            codes is [var only] ? only : $"ValueTuple.Create({string.Join(", ", codes)})";
    }

    /// <summary>Returns a comment for the line, if pasting it is not all that the user should know, or else an empty text.</summary>
    private static string RemarkOn(IndexSelector selector, IQueriedMap map) =>
        selector.Parts is [{ Operands: [{ SourceName: "Id", Operands: [{ Kind: TermKind.Record }] }] }]
            ? " // If Id is the key of the map, add no index. Call GetAsync(id), or filter with (key, _) =>."
        : map.Indexes.Added.Count >= MapIndexes.MaxIndexes
            ? $" // The map has its {MapIndexes.MaxIndexes} indexes. Replace the AddIndex of one that you need least with RemoveIndex(name)."
        : "";

    private static string? NameOf(Term? term) =>
        term is null ? null : term.SourceName ?? NameOf(term.Operands.FirstOrDefault());

    /// <summary>Returns C# that translates to a term, or null if the term is too complex for advice.</summary>
    private static string? CodeOf(Term term, bool isKeyTuple)
    {
        string? operand = term.Operands is [var only] ? CodeOf(only, isKeyTuple) : null;
        string? owner = term.Operands
            is [{ IsNullableInSource: true }]
                or [{ Kind: TermKind.Read, Operands: [{ IsNullableInSource: true }] }]
            ? $"{operand}!.Value"
            : operand;
        return term.Kind switch
        {
            TermKind.Record => "x",
            TermKind.Element when term.Position == 0 => "item",
            TermKind.Key => isKeyTuple ? $"key.Item{term.Position + 1}" : "key",
            _ when operand is null => null,
            TermKind.Read or TermKind.EnumName => operand,
            TermKind.Member or TermKind.RequiredMember when term.SourceName is { } name => $"{owner}.{name}",
            TermKind.Lower => $"{operand}.ToLowerInvariant()",
            TermKind.Upper => $"{operand}.ToUpperInvariant()",
            TermKind.Trim => $"{operand}.Trim()",
            TermKind.TimePart when term.Name != TimeFunctions.DateOnlyPart => $"{owner}.{term.Name}",
            _ => null,
        };
    }
}
