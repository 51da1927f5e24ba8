using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Describes a query for a log, close to its C#, as in <c>Where(x.Email == ?).OrderBy(x.Name).Take(?)</c>.</summary>
/// <remarks>Each constant becomes a question mark, because it may be personal data. So all runs of one query have one form.</remarks>
internal static class QueryForm
{
    public static string Of(StoreQuery query)
    {
        List<string> calls = [];
        if (query.Filter is not null)
        {
            calls.Add($"Where({Joined(" && ", Logic.PartsOf(query.Filter))})");
        }

        calls.AddRange(
            query.Order.Keys.Select(
                (key, i) => $"{(i == 0 ? "OrderBy" : "ThenBy")}{(key.IsDescending ? "Descending" : "")}({Of(key.Term)})"
            )
        );
        if (query.Grouping is { Keys: [_, ..] keys })
        {
            calls.Add($"GroupBy({Joined(", ", keys)})");
        }

        calls.AddRange((query.Grouping?.Aggregates ?? []).Select(total => $"{total.Kind}({BodyOf(total)})"));
        if (query.Take is not null)
        {
            calls.Add("Take(?)");
        }

        return calls.Count == 0 ? "All()" : string.Join('.', calls);
    }

    /// <summary>Leaves out repetitions, so that a search for two words has the form of a search for three.</summary>
    private static string Joined(string separator, Term[] terms) => string.Join(separator, terms.Select(Of).Distinct());

    private static string BodyOf(Term loop) =>
        Joined(", ", [.. loop.Operands.Skip(1).Where(one => one.Kind != TermKind.Constant)]);

    private static string Of(Term term) =>
        (term.Kind, term.Operands) switch
        {
            (TermKind.Record, _) => "x",
            (TermKind.Element, _) => "item",
            (TermKind.ElementName, _) => "item.Key",
            (TermKind.Constant, _) => "?",
            (TermKind.Key, _) => term.Position == 0 ? "key" : $"key.Item{term.Position + 1}",
            (TermKind.Read or TermKind.EnumName or TermKind.KnownFlags or TermKind.Convert, [var value]) => Of(value),
            (TermKind.Member or TermKind.RequiredMember or TermKind.TimePart, [var owner]) =>
                $"{Of(owner)}.{term.SourceName ?? term.Name}",
            (TermKind.Item, [var list]) => $"{Of(list)}[?]",
            (TermKind.In, [var value]) => $"{Of(value)} == ?",
            (TermKind.Not, [{ Kind: TermKind.In, Operands: [var value] }]) => $"{Of(value)} != ?",
            (TermKind.Not, [var condition]) => $"!({Of(condition)})",
            (TermKind.And, var all) => $"({Joined(" && ", all)})",
            (TermKind.Or, var any) => $"({Joined(" || ", any)})",
            (TermKind.Less, [{ Kind: TermKind.Constant }, var value]) => $"{Of(value)} > ?",
            (TermKind.LessOrEqual, [{ Kind: TermKind.Constant }, var value]) => $"{Of(value)} >= ?",
            (var kind, [var left, var right]) when SignOf(kind) is { } sign => kind < TermKind.Concat
                ? $"{Of(left)} {sign} {Of(right)}"
                : $"({Of(left)} {sign} {Of(right)})",
            (>= TermKind.Any, [var list, ..]) => $"{Of(list)}.{term.Kind}({BodyOf(term)})",
            (var kind, [var first, .. var rest]) => $"{Of(first)}.{kind}({string.Join(", ", rest.Select(Of))})",
            (var kind, _) => $"{kind}",
        };

    private static string? SignOf(TermKind kind) =>
        kind switch
        {
            TermKind.Equal => "==",
            TermKind.Less => "<",
            TermKind.LessOrEqual => "<=",
            TermKind.Add or TermKind.Concat => "+",
            TermKind.Subtract => "-",
            TermKind.Multiply => "*",
            TermKind.Divide => "/",
            TermKind.Remainder => "%",
            TermKind.BitAnd => "&",
            TermKind.BitOr => "|",
            TermKind.Coalesce => "??",
            _ => null,
        };
}
