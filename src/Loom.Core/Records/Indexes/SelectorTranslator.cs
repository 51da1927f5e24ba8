using System.Linq.Expressions;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Translates the lambdas of one index into an <see cref="IndexSelector"/>, which is data.</summary>
/// <remarks>
/// It knows a closed set of expressions, and throws <see cref="NotSupportedException"/> with the reason for any other.
/// It never compiles a lambda, so it also works in a native program. This file has the index as a whole: its tuple, its
/// list and its filter.
/// </remarks>
/// <param name="key">The type of the map's keys.</param>
/// <param name="record">How the map's values are serialized.</param>
internal sealed partial class SelectorTranslator(Type key, JsonTypeInfo record)
{
    private readonly SelectorPaths paths = new();
    private readonly Dictionary<ParameterExpression, SelectorOperand> parameters = [];
    private IndexTerm? each;
    private IndexTerm? filter;

    /// <inheritdoc cref="SelectorPaths.Checks"/>
    public IReadOnlyDictionary<IndexTerm, TermCheck> Checks => paths.Checks;

    /// <summary>Translates an index. Each lambda takes the record's value, or its key and its value.</summary>
    /// <param name="list">Returns a list whose elements come first in the indexed value, or is null.</param>
    /// <param name="parts">Return the other parts of the indexed value.</param>
    /// <param name="where">Returns whether a record is in the index, or is null.</param>
    public IndexSelector Translate(LambdaExpression? list, LambdaExpression[] parts, LambdaExpression? where)
    {
        if (where is not null)
        {
            AddFilter(ValueOf(BodyOf(where)));
        }

        List<IndexTerm> terms = list is null ? [] : [.. PartsOf(ElementOf(BodyOf(list)))];
        foreach (LambdaExpression part in parts)
        {
            terms.AddRange(PartsOf(OperandOf(BodyOf(part))));
        }

        return new([.. terms], each, filter);
    }

    private static ValueOperand KeyPartOf(Type type, int position) =>
        new(new(TermKind.Key) { Position = position, Form = new KeyPartFormat(type, isIndexed: false).Form });

    private static JsonOperand Inside(JsonOperand collection, IndexTerm term) =>
        new(term, collection.Inner.Options.GetTypeInfo(collection.Inner.ElementType!));

    private Expression BodyOf(LambdaExpression lambda)
    {
        parameters[lambda.Parameters[^1]] = new JsonOperand(new(TermKind.Record), record);
        if (lambda.Parameters.Count == 2)
        {
            parameters[lambda.Parameters[0]] = KeyFormat.IsTuple(key)
                ? new TupleOperand([.. key.GenericTypeArguments.Select(KeyPartOf)])
                : KeyPartOf(key, 0);
        }

        return lambda.Body;
    }

    private void AddFilter(IndexTerm condition) =>
        filter = filter is null ? condition : new(TermKind.And, filter, condition);

    private IndexTerm[] PartsOf(SelectorOperand operand)
    {
        if (operand is JsonOperand stored && KeyFormat.IsTuple(stored.Type))
        {
            AddFilter(new(TermKind.Not, new IndexTerm(TermKind.IsNull, stored.Term)));
            return
            [
                .. stored.Type.GenericTypeArguments.Select((_, i) => paths.Read(paths.Member(stored, $"Item{i + 1}"))),
            ];
        }

        return operand is TupleOperand tuple ? Array.ConvertAll(tuple.Parts, ValueOf) : [ValueOf(operand)];
    }

    /// <summary>Notes the stored list from which an expression starts, and returns one element of its result.</summary>
    private SelectorOperand ElementOf(Expression list)
    {
        if (list is MethodCallExpression call && IsLinq(call))
        {
            return ElementAfter(call, ElementOf(call.Arguments[0]));
        }

        if (list is UnaryExpression { NodeType: ExpressionType.Convert, Method: null } cast)
        {
            return ElementOf(cast.Operand);
        }

        JsonOperand stored = list switch
        {
            MemberExpression { Member.Name: "Values", Expression: { } owner }
                when OperandOf(owner) is JsonOperand { Inner.Kind: JsonTypeInfoKind.Dictionary } dictionary =>
                dictionary,
            _ when OperandOf(list) is JsonOperand { Inner.Kind: JsonTypeInfoKind.Enumerable } array => array,
            _ => throw Unknown(list),
        };
        each = stored.Term;
        return Inside(stored, new(TermKind.Element));
    }

    /// <summary>Returns what a LINQ method makes of one element of its list.</summary>
    private SelectorOperand ElementAfter(MethodCallExpression call, SelectorOperand element)
    {
        switch (call.Method.Name, call.Arguments)
        {
            case ("Select", [_, LambdaExpression { Parameters: [var parameter] } select]):
                parameters[parameter] = element;
                return OperandOf(select.Body);
            case ("Where", [_, LambdaExpression { Parameters: [var parameter] } where]):
                parameters[parameter] = element;
                AddFilter(ValueOf(where.Body));
                return element;
            case ("ToList" or "ToArray" or "AsEnumerable", [_]):
            case ("Distinct", [_]) when TypeFacts.IsScalar(call.Type.GenericTypeArguments[0]):
                return element;
            default:
                throw Unknown(call);
        }
    }
}
