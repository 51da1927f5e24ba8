using System.Collections;
using System.Globalization;
using System.Linq.Expressions;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The lists that the caller gives, as in open.Contains(o.Status).
internal sealed partial class TermTranslator
{
    /// <summary>The max number of items of such a list, because they all travel in each request.</summary>
    private const int MaxGivenItems = 10_000;

    /// <summary>The max number of items for each of which a condition is translated.</summary>
    private const int MaxGivenConditions = 1000;

    /// <summary>Returns whether a comparer ignores the case of text. Null stands for the default one.</summary>
    /// <exception cref="NotSupportedException">It is the application's own code.</exception>
    private static bool IgnoresCase(object? comparer) =>
        comparer switch
        {
            null => false,
            StringComparer text when IsOrdinalOrByCase(text) => text.Equals("a", "A"),
            _ => throw new NotSupportedException(
                $"Loom cannot run the comparer {TypeFacts.NameOf(comparer.GetType())}. It knows those of StringComparer that ignore nothing but case."
            ),
        };

    private static bool IsOrdinalOrByCase(StringComparer comparer) =>
        StringComparer.IsWellKnownOrdinalComparer(comparer, out _)
        || (
            StringComparer.IsWellKnownCultureAwareComparer(comparer, out _, out CompareOptions options)
            && options is CompareOptions.None or CompareOptions.IgnoreCase
        );

    /// <summary>Tries whether a collection ignores case without showing its comparer, as the keys of a dictionary may.</summary>
    private static bool FindsOtherCase(object collection, object?[] items) =>
        collection is ICollection<string> texts
        && items.OfType<string>().FirstOrDefault(text => text.Any(char.IsAsciiLetter)) is { } sample
        && Array.Exists([sample.ToUpperInvariant(), sample.ToLowerInvariant()], other =>
            !items.Contains(other) && texts.Contains(other)
        );

    private static Term PlusOneIf(Term count, Term condition) =>
        new Term(
            TermKind.Add,
            count,
            new(TermKind.If, condition, Term.Of(Scalar.Of(1)), Term.Of(Scalar.Of(0)))
        ).WithType(typeof(int));

    /// <summary>Marks a term, and the parts into which <see cref="Logic"/> may split it.</summary>
    private static Term FromGivenList(Term term) =>
        term with
        {
            IsFromGivenList = true,
            Operands = term.Kind is TermKind.And or TermKind.Or
                ? Array.ConvertAll(term.Operands, FromGivenList)
                : term.Operands,
        };

    private Term ResultOfGivenList(MethodCallExpression call, Expression list, Expression[] arguments) =>
        FromGivenList(ResultOfCallOnList(call, list, arguments));

    private Term ResultOfCallOnList(MethodCallExpression call, Expression list, Expression[] arguments) =>
        (call.Method.Name, arguments) switch
        {
            ("Contains", [var item]) => IsAmong(call, list, item, ofCollection: true),
            ("Contains", [var item, var comparer]) when uses.IsValue(comparer) => IsAmong(
                call,
                list,
                item,
                ofCollection: false,
                uses.ValueOf(comparer)
            ),
            ("Any" or "Exists", [LambdaExpression test]) => Logic.Or(ConditionsOf(list, test)),
            ("All" or "TrueForAll", [LambdaExpression test]) => Logic.And(ConditionsOf(list, test)),
            ("Count", [LambdaExpression test]) => ConditionsOf(list, test).Aggregate(ZeroOf(typeof(int)), PlusOneIf),
            _ => throw Unknown(call),
        };

    private Term IsAmong(
        MethodCallExpression call,
        Expression list,
        Expression item,
        bool ofCollection,
        object? comparer = null
    )
    {
        Type type = ClrValues.Unwrap(item.Type);
        object collection = uses.ValueOf(list) ?? throw QueryErrors.NullVariable(Lambdas.Show(list));
        object?[] items = ItemsOf(collection, list);
        if (
            IgnoresCase(ofCollection ? Collections.ComparerOf(collection) : comparer)
            || (ofCollection && FindsOtherCase(collection, items))
        )
        {
            return Logic.In(Upper(TextOf(item)), items.Select(one => Upper(Term.Of(ClrValues.ToScalar(one))).Value));
        }

        if (!KeyFormat.IsTuple(type))
        {
            return ClrValues.IsSingle(type)
                ? IsIn(OperandOf(item), items.Select(ClrValues.ToScalar))
                : throw Unknown(call);
        }

        Operand[] parts = PartsOf(OperandOf(item));
        Operand[][] tuples = Array.ConvertAll(RequireFew(items, list), one =>
            PartsOf(ConstantOf(one ?? throw Unknown(call)))
        );

        // The list of each part is implied by the rest, but only it lets the key or an index narrow the search.
        IEnumerable<Term> narrowing = parts.Select(
            (part, i) => IsIn(part, tuples.Select(tuple => ValueOf(tuple[i]).Value))
        );
        return Logic.And(narrowing.Append(Logic.Or(tuples.Select(tuple => Logic.And(parts.Zip(tuple, AreEqual))))));
    }

    /// <summary>Translates a condition once for each item of a list, as in <c>words.All(w => o.Title.Contains(w))</c>.</summary>
    private IEnumerable<Term> ConditionsOf(Expression list, LambdaExpression test) =>
        RequireFew(ItemsOf(list), list)
            .Select(item => Translate(Lambdas.Apply(test, Expression.Constant(item, test.Parameters[0].Type))));

    private object?[] ItemsOf(Expression list) =>
        ItemsOf(uses.ValueOf(list) ?? throw QueryErrors.NullVariable(Lambdas.Show(list)), list);

    private static object?[] ItemsOf(object collection, Expression list)
    {
        object?[] items = [.. ((IEnumerable)collection).Cast<object?>().Take(MaxGivenItems + 1)];
        return items.Length <= MaxGivenItems ? items : throw QueryErrors.LongList(Lambdas.Show(list), MaxGivenItems);
    }

    private static object?[] RequireFew(object?[] items, Expression list) =>
        items.Length <= MaxGivenConditions ? items : throw QueryErrors.LongList(Lambdas.Show(list), MaxGivenConditions);
}
