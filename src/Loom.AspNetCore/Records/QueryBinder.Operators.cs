using Loom.Core.Model;
using Loom.Core.Records;
using Loom.Core.Shapes;

namespace Loom.AspNetCore.Records;

// The operators and comparisons.
internal sealed partial class QueryBinder
{
    // The forms of numbers. Of two, the later one is that of the result.
    private static readonly string[] Numbers = [KeyForms.Integer, KeyForms.Decimal, KeyForms.Float, KeyForms.Double];

    /// <summary>Returns what the term of a value may give if it equals a written constant. An enum may have several names.</summary>
    private static Scalar[] ValuesOf(QueryPlace value, QuerySyntax constant) =>
        constant switch
        {
            { IsNull: true } => [Scalar.Null],
            { Kind: SyntaxKind.Name or SyntaxKind.Member or SyntaxKind.Text or SyntaxKind.Number } when value.IsEnum =>
                ShapePlaces.ValuesOf(value, constant.Text),
            _ when IsConstant(constant) => [ConstantOf(constant, value.Form!)],
            _ => throw new QueryTextException($"{constant} is no constant", "put a text into quotes"),
        };

    /// <summary>A number of unknown type is read as a decimal, because some records may have a fraction.</summary>
    private static string? GuessBy(QuerySyntax other) =>
        other.Kind == SyntaxKind.Number ? KeyForms.Decimal
        : IsConstant(other) ? FormOf(other)
        : null;

    private static bool IsWide(QueryPlace number) =>
        number.StoredForm is nameof(Int64) or nameof(UInt64) or nameof(UInt32)
        || number.Term is { Bits: 64 } or { Kind: TermKind.Key }
        || (number.Term.Kind == TermKind.Constant && Int128.Abs(number.Term.Value.Integer) > int.MaxValue);

    private QueryPlace ResultOfOperator(QuerySyntax node) =>
        (node.Text, node.Children) switch
        {
            ("!", [var only]) => Condition(Logic.Not(ConditionOf(only))),
            ("&&", var both) => Condition(Logic.And(both.Select(ConditionOf))),
            ("||", var both) => Condition(Logic.Or(both.Select(ConditionOf))),
            ("in", [var value, { Kind: SyntaxKind.List } list]) => Condition(
                IsIn(value, PlaceOf(value), list.Children)
            ),
            ("==", [var left, var right]) => Condition(AreEqual(node, left, right)),
            ("!=", [var left, var right]) => Condition(Logic.Not(AreEqual(node, left, right))),
            ("<" or "<=" or ">" or ">=", [var left, var right]) => Condition(Compare(node, left, right)),
            ("+", _) => Compute(TermKind.Add, node),
            ("-", _) => Compute(TermKind.Subtract, node),
            ("*", _) => Compute(TermKind.Multiply, node),
            ("/", _) => Compute(TermKind.Divide, node),
            ("%", _) => Compute(TermKind.Remainder, node),
            _ => throw Unknown(node),
        };

    private Term AreEqual(QuerySyntax whole, QuerySyntax left, QuerySyntax right)
    {
        if (IsConstant(left) && !IsConstant(right))
        {
            return AreEqual(whole, right, left);
        }

        QueryPlace place = PlaceOf(left);
        if (place.IsEnum || IsConstant(right))
        {
            return IsIn(left, place, [right]);
        }

        (QueryPlace first, QueryPlace second) = InOneForm(whole, left, Read(left, place, null), right, ValueOf(right));
        return Logic.Equal(first.Term, second.Term);
    }

    private Term IsIn(QuerySyntax node, QueryPlace place, QuerySyntax[] constants)
    {
        string? guess = constants.Where(one => !one.IsNull).Select(GuessBy).FirstOrDefault();
        if (constants is [{ IsNull: true }] && places.TryRead(place) is null)
        {
            return Logic.IsNull(place.Term);
        }

        QueryPlace value = Read(node, place, guess);
        return Logic.In(value.Term, constants.SelectMany(constant => ValuesOf(value, constant)));
    }

    private Term Compare(QuerySyntax whole, QuerySyntax left, QuerySyntax right)
    {
        (QueryPlace first, QueryPlace second) = PairOf(whole, left, right);
        bool orEqual = whole.Text.EndsWith('=');
        return whole.Text.StartsWith('<')
            ? Logic.Less(first.Term, second.Term, orEqual)
            : Logic.Less(second.Term, first.Term, orEqual);
    }

    private QueryPlace Compute(TermKind kind, QuerySyntax node)
    {
        (QueryPlace left, QueryPlace right) = PairOf(node, node.Children[0], node.Children[1]);
        if (!Numbers.Contains(left.Form))
        {
            throw Unknown(node);
        }

        int bits = IsWide(left) || IsWide(right) ? 64 : 32;
        Term result = new(kind, left.Term, right.Term)
        {
            Form = left.Form,
            Bits = left.Form == KeyForms.Integer ? bits : 0,
            IsUnsigned = left.Form == KeyForms.Integer && (IsUnsigned(left) || IsUnsigned(right)),
        };
        return QueryPlace.Of(result, left.Form!);

        static bool IsUnsigned(QueryPlace number) => number.StoredForm == nameof(UInt64) || number.Term.IsUnsigned;
    }

    private (QueryPlace Left, QueryPlace Right) PairOf(QuerySyntax whole, QuerySyntax left, QuerySyntax right)
    {
        QueryPlace first = Ordered(left, other: right);
        return InOneForm(whole, left, first, right, Ordered(right, other: left));

        QueryPlace Ordered(QuerySyntax node, QuerySyntax other) =>
            PlaceOf(node) is { StoredForm: not ShapeForms.EnumByName } place
                ? Read(node, place, GuessBy(other))
                : throw new QueryTextException(
                    $"{node} is an enum, whose order only the application knows",
                    $"list its values, as in: {node} in [First, Second]"
                );
    }

    /// <summary>Gives two values the same form: numbers as C# does, and a constant that of the other value.</summary>
    private static (QueryPlace Left, QueryPlace Right) InOneForm(
        QuerySyntax whole,
        QuerySyntax leftNode,
        QueryPlace left,
        QuerySyntax rightNode,
        QueryPlace right
    )
    {
        int[] ranks = [Array.IndexOf(Numbers, left.Form), Array.IndexOf(Numbers, right.Form)];
        string form = ranks.Min() >= 0 ? Numbers[ranks.Max()] : (IsConstant(leftNode) ? right : left).Form!;
        return (InForm(leftNode, left), InForm(rightNode, right));

        QueryPlace InForm(QuerySyntax node, QueryPlace value) =>
            value switch
            {
                { StoredForm: ShapeForms.EnumByName } => throw Unknown(whole),
                _ when IsConstant(node) => QueryPlace.Of(Term.Of(ConstantOf(node, form)), form),
                _ when value.Form == form => value,
                _ when ranks.Min() >= 0 => QueryPlace.Of(new(TermKind.Convert, value.Term) { Form = form }, form),
                _ => throw new QueryTextException(
                    $"in {whole}, a {left.Form} meets a {right.Form}",
                    "compare values of the same type"
                ),
            };
    }
}
