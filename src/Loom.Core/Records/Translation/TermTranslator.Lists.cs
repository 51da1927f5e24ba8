using System.Collections;
using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The lists, sets and dictionaries that a record stores.
internal sealed partial class TermTranslator
{
    private static bool IsCollection(Type type) => type != typeof(string) && typeof(IEnumerable).IsAssignableFrom(type);

    private static JsonOperand Inside(JsonOperand collection, Term term, Type? type) =>
        new(term, collection.Inner.Options.GetTypeInfo(type!));

    /// <summary>Returns the comparer that the class of a collection sets in its constructor, or null.</summary>
    private static object? ComparerOfClass(JsonOperand collection) =>
        !TypeFacts.IsOfRuntime(collection.Type) && collection.Inner.CreateObject is { } create
            ? Collections.ComparerOf(create())
            : null;

    private static Term CountOf(Sequence elements, Expression whole) =>
        elements.IsDistinct ? throw Unknown(whole)
        : elements.Condition == Term.True ? new(TermKind.Length, elements.List)
        : elements.Loop(TermKind.Count, Term.True);

    private static Term AnyOf(Sequence elements) =>
        elements.Condition == Term.False ? Term.False : elements.Loop(TermKind.Any, Term.True);

    private static Sequence Where(Sequence elements, Term condition) =>
        elements with
        {
            Condition = Logic.And(elements.Condition, condition),
            Comparer = null,
        };

    private Operand OperandOfCollectionCall(MethodCallExpression call, Expression list, Expression[] arguments) =>
        (call.Method.Name, arguments) switch
        {
            _ when uses.IsValue(list) => new ValueOperand(ResultOfGivenList(call, list, arguments)),
            ("get_Item" or "ElementAt", [var place]) => ItemOf(call, list, place),
            ("GetValueOrDefault", [var key]) => OrDefault(call, ItemOf(call, list, key)),
            ("First" or "Last", [] or [LambdaExpression]) => Chosen(call, Filtered(list, arguments)),
            ("FirstOrDefault" or "LastOrDefault", [] or [LambdaExpression]) => OrDefault(
                call,
                Chosen(call, Filtered(list, arguments))
            ),
            _ => new ValueOperand(ResultOfList(call, list, arguments)),
        };

    private Term ResultOfList(MethodCallExpression call, Expression list, Expression[] arguments) =>
        (call.Method.Name, arguments) switch
        {
            ("Any" or "Exists", [] or [LambdaExpression]) => AnyOf(Filtered(list, arguments)),
            ("Count" or "LongCount", [] or [LambdaExpression]) => CountOf(Filtered(list, arguments), call),
            ("All" or "TrueForAll", [LambdaExpression test]) when SequenceOf(list) is var elements => Logic.Not(
                AnyOf(Where(elements, Logic.Not(new(TermKind.Coalesce, ValueOf(BodyOf(test, elements)), Term.False))))
            ),
            ("Contains", [var item]) => AnyOf(Equal(SequenceOf(list), item)),
            ("Contains", [var item, var comparer]) when uses.IsValue(comparer) && SequenceOf(list) is var elements =>
                AnyOf(Equal(elements with { Comparer = () => uses.ValueOf(comparer) }, item)),
            ("ContainsKey", [var key]) => AnyOf(Equal(PartOfEntries(call, list, 0), key)),
            ("ContainsValue", [var value]) => AnyOf(Equal(PartOfEntries(call, list, 1), value)),
            ("Sum" or "Average" or "Min" or "Max", [] or [LambdaExpression]) => Aggregate(
                call,
                SequenceOf(list),
                arguments
            ),
            _ => throw Unknown(call),
        };

    /// <summary>Translates an expression whose value is a stored collection, or a LINQ query over one.</summary>
    private Sequence SequenceOf(Expression list)
    {
        switch (list)
        {
            case UnaryExpression { NodeType: ExpressionType.Convert, Method: null } cast
                when cast.Type.IsAssignableFrom(cast.Operand.Type):
                return SequenceOf(cast.Operand);
            case MemberExpression { Member.Name: "Keys" or "Values", Expression: { } owner } part
                when IsCollection(owner.Type):
                return PartOfEntries(part, owner, part.Member.Name == "Keys" ? 0 : 1);
            case MethodCallExpression { Object: null, Arguments: [var source, ..] } call
                when TypeFacts.IsOfRuntime(call.Method.DeclaringType!) && TryContinue(call, source) is { } next:
                return next;
        }

        Operand operand = uses.IsValue(list) ? throw Unknown(list) : OperandOf(list);
        if (
            operand is not JsonOperand { Inner.Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary } stored
            || depth == Term.MaxLoops
        )
        {
            throw operand is OpaqueOperand ? QueryErrors.NotJson() : Unknown(list);
        }

        Operand element = Inside(stored, new(TermKind.Element) { Position = depth }, stored.Inner.ElementType);
        if (stored.Inner.Kind == JsonTypeInfoKind.Dictionary)
        {
            element = new TupleOperand([
                Inside(stored, new(TermKind.ElementName) { Position = depth }, stored.Inner.KeyType),
                element,
            ]);
        }

        return new(stored.Term, depth, Term.True, element)
        {
            Comparer = () => stored.Comparer?.Invoke() ?? ComparerOfClass(stored),
        };
    }

    /// <summary>Returns what a LINQ method makes of a sequence, or null if it is no method that returns its elements.</summary>
    private Sequence? TryContinue(MethodCallExpression call, Expression source)
    {
        bool hasSingleValues = call.Method.GetGenericArguments() is [var type] && ClrValues.FormOf(type) is not null;
        return (call.Method.Name, call.Arguments) switch
        {
            ("Where", [_, LambdaExpression test]) => Filtered(source, [test]),
            ("Select", [_, LambdaExpression select]) when SequenceOf(source) is var elements => elements with
            {
                Element = BodyOf(select, elements),
                Comparer = null,
            },
            ("OfType", [_])
                when SequenceOf(source) is var elements
                    && AsType(elements.Element, call.Method.GetGenericArguments()[0]) is { } derived => Where(
                elements,
                derived.Term.Operands[0]
            ) with
            {
                Element = derived,
            },
            ("AsEnumerable", [_]) => SequenceOf(source),
            ("ToList" or "ToArray", [_]) => SequenceOf(source) with { Comparer = null },
            ("Distinct", [_]) when hasSingleValues => SequenceOf(source) with { IsDistinct = true, Comparer = null },
            ("Intersect", [_, var other]) when hasSingleValues && uses.IsValue(other) => Intersection(source, other),
            ("Intersect", [_, var other]) when hasSingleValues && uses.IsValue(source) => Intersection(other, source),
            _ => null,
        };
    }

    private Sequence Intersection(Expression stored, Expression given)
    {
        Sequence elements = SequenceOf(stored);
        return Where(elements, IsIn(elements.Element, ItemsOf(given).Select(ClrValues.ToScalar))) with
        {
            IsDistinct = true,
        };
    }

    /// <summary>Returns the keys or the values of a dictionary, which are the parts 0 and 1 of its entries.</summary>
    private Sequence PartOfEntries(Expression whole, Expression dictionary, int part) =>
        SequenceOf(dictionary) is { Element: TupleOperand entry } entries
            ? entries with
            {
                Element = entry.Parts[part],
                Comparer = part == 0 ? entries.Comparer : null,
            }
            : throw Unknown(whole);

    private Sequence Filtered(Expression list, Expression[] tests) =>
        SequenceOf(list) is var elements && tests is [LambdaExpression test]
            ? Where(elements, ValueOf(BodyOf(test, elements)))
            : elements;

    private Operand BodyOf(LambdaExpression lambda, Sequence elements)
    {
        parameters[lambda.Parameters is [var parameter] ? parameter : throw Unknown(lambda)] = elements.Element;
        return InLoop(lambda.Body);
    }

    private Operand InLoop(Expression expression)
    {
        depth++;
        Operand operand = OperandOf(expression);
        depth--;
        return operand;
    }

    /// <summary>Keeps the elements that equal an item, by the comparer of their collection.</summary>
    private Sequence Equal(Sequence elements, Expression item)
    {
        if (!ClrValues.IsSingle(item.Type))
        {
            throw new NotSupportedException(
                $"{Lambdas.Show(item)} is no single value such as a number or a string, so use Any with its properties."
            );
        }

        Operand sought = InLoop(item);
        Term condition = sought switch
        {
            _ when IgnoresCase(elements.Comparer?.Invoke()) => Logic.Equal(
                Upper(ValueOf(elements.Element)),
                Upper(ValueOf(sought))
            ),
            ValueOperand { Term: { Kind: TermKind.Constant } constant } => IsIn(elements.Element, [constant.Value]),
            _ => AreEqual(elements.Element, sought),
        };
        return Where(elements, condition);
    }

    /// <summary>Translates an indexer. Where C# would throw for a missing element, the result is null.</summary>
    private JsonOperand ItemOf(Expression whole, Expression list, Expression place)
    {
        Operand? operand = uses.IsValue(list) ? null : OperandOf(list);
        if (
            operand is JsonOperand { Inner.Kind: JsonTypeInfoKind.Enumerable } array
            && uses.IsValue(place)
            && uses.ValueOf(place) is int position and >= 0
        )
        {
            return Inside(array, new(TermKind.Item, array.Term) { Position = position }, array.Inner.ElementType);
        }

        if (
            operand is not JsonOperand { Inner.Kind: JsonTypeInfoKind.Dictionary } table
            || whole is MethodCallExpression { Method.Name: "ElementAt" }
        )
        {
            throw Unknown(whole);
        }

        Term value = Equal(PartOfEntries(whole, list, 0), place)
            .Loop(TermKind.Last, new(TermKind.Element) { Position = depth });
        return Inside(table, value, table.Inner.ElementType);
    }

    private Operand Chosen(MethodCallExpression call, Sequence elements)
    {
        TermKind kind = call.Method.Name.StartsWith("First", StringComparison.Ordinal) ? TermKind.First : TermKind.Last;
        return elements switch
        {
            { IsDistinct: true } => throw Unknown(call),
            { Element: JsonOperand stored } => stored with { Term = elements.Loop(kind, stored.Term) },
            _ => new ValueOperand(elements.Loop(kind, ValueOf(elements.Element))),
        };
    }

    private Operand OrDefault(MethodCallExpression call, Operand found) =>
        TypeFacts.ZeroOf(call.Type) is null ? found
        : ClrValues.FormOf(call.Type) is null ? throw Unknown(call)
        : new ValueOperand(new(TermKind.Coalesce, ValueOf(found), ZeroOf(call.Type)));

    private Term Aggregate(MethodCallExpression call, Sequence elements, Expression[] selectors)
    {
        if (elements.IsDistinct)
        {
            throw Unknown(call);
        }

        Term value = ValueOf(selectors is [LambdaExpression select] ? BodyOf(select, elements) : elements.Element);
        Term result = elements.Loop(Enum.Parse<TermKind>(call.Method.Name), value) with
        {
            Form = ClrValues.FormOf(call.Type),
        };
        return ClrValues.Unwrap(call.Type) == typeof(float)
            ? new Term(TermKind.Convert, result).WithType(typeof(float))
            : result;
    }
}
