using System.Linq.Expressions;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The members, elements and methods that a selector may use.
internal sealed partial class SelectorTranslator
{
    private static NotSupportedException Unknown(Expression expression) =>
        new($"Loom cannot compute {expression} from a stored record.");

    private static bool IsLinq(MethodCallExpression call) =>
        call.Method.DeclaringType == typeof(Enumerable)
        || call.Method.DeclaringType == typeof(ImmutableArrayExtensions);

    /// <summary>Returns whether a member is the one value that an id holds, as in <c>order.Id.Value</c>.</summary>
    private static bool IsValueOfId(MemberExpression member) =>
        !TypeFacts.IsOfRuntime(member.Expression!.Type)
        && IdConversion.Of(member.Expression.Type).Property?.Name == member.Member.Name;

    private static IndexTerm IsEmpty(IndexTerm operand) => new(TermKind.Not, HasElements(operand));

    private static IndexTerm HasElements(IndexTerm operand) =>
        new(TermKind.Less, Constant(0), new(TermKind.Length, operand));

    private IndexTerm ValueOf(Expression expression) => ValueOf(OperandOf(expression));

    private IndexTerm ValueOf(SelectorOperand operand) =>
        operand switch
        {
            ValueOperand value => value.Term,
            JsonOperand stored => paths.Read(stored),
            _ => throw new NotSupportedException(
                "A tuple can only be the whole indexed value. To leave records out, pass a where."
            ),
        };

    private SelectorOperand OperandOf(Expression expression) =>
        expression switch
        {
            ParameterExpression parameter => parameters[parameter],
            MemberExpression member => OperandOfMember(member),
            NewExpression { Arguments.Count: > 0 } tuple when KeyFormat.IsTuple(tuple.Type) => new TupleOperand([
                .. tuple.Arguments.Select(OperandOf),
            ]),
            MethodCallExpression { Method.Name: "Create" } tuple
                when tuple.Method.DeclaringType == typeof(ValueTuple) => new TupleOperand([
                .. tuple.Arguments.Select(OperandOf),
            ]),
            MethodCallExpression { Method.Name: "get_Item", Object: { } owner, Arguments: [var place] } indexer
                when TypeFacts.IsOfRuntime(indexer.Method.DeclaringType!) => ItemOf(owner, place)
                ?? throw Unknown(expression),
            BinaryExpression { NodeType: ExpressionType.ArrayIndex } item => ItemOf(item.Left, item.Right)
                ?? throw Unknown(expression),
            UnaryExpression cast when KeepsValue(cast) => OperandOf(cast.Operand),
            UnaryExpression cast when cast.Operand.Type.IsAssignableFrom(cast.Type) && !cast.Type.IsValueType =>
                throw new NotSupportedException(
                    $"Not every record is a {cast.Type.Name}, so declare the indexed property in {cast.Operand.Type.Name}."
                ),
            MethodCallExpression call => new ValueOperand(ResultOf(call)),
            _ => new ValueOperand(ResultOfOperator(expression)),
        };

    private SelectorOperand OperandOfMember(MemberExpression member)
    {
        string name = member.Member.Name;
        if (member.Expression is null or ConstantExpression)
        {
            // Fields such as Guid.Empty are constants, although C# cannot declare them so.
            return
                member.Member is FieldInfo { IsStatic: true, IsInitOnly: true } field
                && TypeFacts.IsScalar(field.DeclaringType!)
                ? new ValueOperand(Constant(field.GetValue(null)))
                : throw new NotSupportedException(
                    $"'{name}' is not part of the record and no const, so it could differ between servers."
                );
        }

        Type type = member.Expression.Type;
        if (Nullable.GetUnderlyingType(type) is not null)
        {
            return name == "Value"
                ? OperandOf(member.Expression)
                : new ValueOperand(new(TermKind.Not, IsNull(member.Expression)));
        }

        return OperandOf(member.Expression) switch
        {
            TupleOperand tuple when name is ['I', 't', 'e', 'm', var digit] => tuple.Parts[digit - '1'],
            JsonOperand { Inner.Kind: JsonTypeInfoKind.Object } owner => paths.Member(owner, name, member.Member),
            JsonOperand { Inner.Kind: not JsonTypeInfoKind.None } list => name is "Count" or "Length"
                ? new ValueOperand(new(TermKind.Length, list.Term))
                : throw Unknown(member),
            var text when type == typeof(string) => new ValueOperand(new(TermKind.Length, ValueOf(text))),
            var time when type == typeof(DateTimeOffset) && name == "UtcDateTime" => new ValueOperand(ValueOf(time)),
            _ when type == typeof(DateTime) || type == typeof(DateTimeOffset) => throw new NotSupportedException(
                $"{member} can depend on a time zone. To find a day or a month, index the time itself, and query it with InRange."
            ),
            var id when IsValueOfId(member) => new ValueOperand(ValueOf(id)),
            _ => throw Unknown(member),
        };
    }

    private JsonOperand? ItemOf(Expression owner, Expression place) =>
        (OperandOf(owner), (place as ConstantExpression)?.Value) switch
        {
            (JsonOperand { Inner.Kind: JsonTypeInfoKind.Enumerable } list, int position and >= 0) => Inside(
                list,
                new(TermKind.Item, list.Term) { Position = position }
            ),
            (JsonOperand { Inner.Kind: JsonTypeInfoKind.Dictionary } table, string name) => Inside(
                table,
                new(TermKind.Member, table.Term) { Name = name }
            ),
            _ => null,
        };

    private IndexTerm CollectionOf(Expression list) =>
        OperandOf(list) is JsonOperand { Inner.Kind: JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary } stored
            ? stored.Term
            : throw Unknown(list);

    private IndexTerm ResultOf(MethodCallExpression call) =>
        (call.Method.Name, call.Arguments) switch
        {
            ("Count", [var list]) when IsLinq(call) => new(TermKind.Length, CollectionOf(list)),
            ("Any", [var list]) when IsLinq(call) => HasElements(CollectionOf(list)),
            _ when call.Method.DeclaringType != typeof(string) => throw Unknown(call),
            ("ToLowerInvariant", []) => new(TermKind.Lower, ValueOf(call.Object!)),
            ("ToUpperInvariant", []) => new(TermKind.Upper, ValueOf(call.Object!)),
            ("Trim", []) => new(TermKind.Trim, ValueOf(call.Object!)),
            ("IsNullOrEmpty", [var text]) => IsEmpty(ValueOf(text)),
            ("IsNullOrWhiteSpace", [var text]) => IsEmpty(new(TermKind.Trim, ValueOf(text))),
            ("ToLower" or "ToUpper", _) => throw new NotSupportedException(
                $"{call.Method.Name} depends on a culture, so call {call.Method.Name}Invariant."
            ),
            _ => throw Unknown(call),
        };
}
