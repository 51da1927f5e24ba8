using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>Builds conditions in one simplest form, so that a query and an index that mean the same have equal terms.</summary>
internal static class Logic
{
    /// <summary>Returns the conditions that must all hold for this one to hold. There are none for null.</summary>
    public static Term[] PartsOf(Term? condition) =>
        condition switch
        {
            null or { Kind: TermKind.Constant, Value.IsTrue: true } => [],
            { Kind: TermKind.And } => condition.Operands,
            _ => [condition],
        };

    public static Term And(params IEnumerable<Term> conditions)
    {
        Term[] parts = [.. conditions.SelectMany(PartsOf)];
        return parts switch
        {
            [] => Term.True,
            _ when Array.Exists(parts, static one => one.Kind == TermKind.Constant) => Term.False,
            [var only] => only,
            _ => new(TermKind.And, parts),
        };
    }

    /// <summary>Joins conditions of which one must hold. <c>x == 1 || x == 2</c> becomes one list, which an index can serve.</summary>
    public static Term Or(params IEnumerable<Term> conditions)
    {
        List<Term> parts = [];
        foreach (Term next in conditions.SelectMany(static one => one.Kind == TermKind.Or ? one.Operands : [one]))
        {
            int same =
                next.Kind == TermKind.In
                    ? parts.FindIndex(one => one.Kind == TermKind.In && one.Operands[0].Equals(next.Operands[0]))
                    : -1;
            if (same >= 0)
            {
                parts[same] = In(next.Operands[0], parts[same].Values!.Concat(next.Values!)) with
                {
                    IsFromGivenList = parts[same].IsFromGivenList || next.IsFromGivenList,
                };
            }
            else if (next.Kind != TermKind.Constant)
            {
                parts.Add(next);
            }
            else if (next.Value.IsTrue)
            {
                return Term.True;
            }
        }

        return parts switch
        {
            [] => Term.False,
            [var only] => only,
            _ => new(TermKind.Or, [.. parts]),
        };
    }

    public static Term Not(Term condition) =>
        condition switch
        {
            { Kind: TermKind.Constant, Value.IsNull: false } => Term.Of(Scalar.Of(!condition.Value.IsTrue)),
            { Kind: TermKind.Not } => condition.Operands[0],
            _ => new(TermKind.Not, condition),
        };

    public static Term In(Term subject, params IEnumerable<Scalar> values)
    {
        Scalar[] sorted = [.. values];
        if (sorted.Length > 1)
        {
            sorted = [.. sorted.Distinct()];
            Array.Sort(sorted, static (x, y) => Scalar.Compare(x, y));
        }

        return subject.Kind == TermKind.Constant ? Term.Of(Scalar.Of(sorted.Contains(subject.Value)))
            : sorted.Length == 0 ? Term.False
            : new(TermKind.In, subject) { Values = sorted };
    }

    public static Term IsNull(Term subject) => In(subject, Scalar.Null);

    public static Term Equal(Term left, Term right) =>
        (left, right) switch
        {
            (_, { Kind: TermKind.Constant, Value: var value }) => value is { IsNull: false, IsUnordered: true }
                ? Term.False
                : In(left, value),
            ({ Kind: TermKind.Constant }, _) => Equal(right, left),
            _ => new(TermKind.Equal, left, right),
        };

    public static Term Less(Term left, Term right, bool orEqual = false) =>
        IsUnordered(left) || IsUnordered(right)
            ? Term.False
            : new(orEqual ? TermKind.LessOrEqual : TermKind.Less, left, right);

    private static bool IsUnordered(Term term) => term is { Kind: TermKind.Constant, Value.IsUnordered: true };
}
