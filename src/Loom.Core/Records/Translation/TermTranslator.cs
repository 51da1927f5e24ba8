using System.Linq.Expressions;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Translates the expressions of one index or one query into terms, which are data.</summary>
/// <remarks>
/// It knows a closed set of expressions. Each rule matches a whole node with all its arguments, and a node that no rule
/// matches throws <see cref="NotSupportedException"/> with its text. So no call is ever passed over.
/// </remarks>
internal sealed partial class TermTranslator
{
    private readonly StoredPlaces places = new();
    private readonly RecordUses uses;
    private readonly Dictionary<ParameterExpression, Operand> parameters = [];

    // The number of loops around the present node.
    private int depth;

    /// <param name="record">The parameters that stand for a record.</param>
    /// <param name="isForIndex">Whether the terms will be stored, so that they may have only constants.</param>
    public TermTranslator(RecordParameters record, bool isForIndex = false)
    {
        uses = new() { NeedsConstants = isForIndex };
        parameters[record.Value] = record.Contract is { } contract
            ? new JsonOperand(new(TermKind.Record), contract)
            : new OpaqueOperand();
        parameters[record.Key] = KeyFormat.IsTuple(record.Key.Type)
            ? new TupleOperand(Array.ConvertAll(record.KeyParts, Operand (part) => new ValueOperand(part)))
            : new ValueOperand(record.KeyParts[0]);
    }

    /// <inheritdoc cref="StoredPlaces.Checks"/>
    public IReadOnlyDictionary<Term, TermCheck> Checks => places.Checks;

    /// <summary>Lets a parameter stand for a term, such as a column of a group.</summary>
    public void Bind(ParameterExpression parameter, Term term) => parameters[parameter] = new ValueOperand(term);

    /// <summary>Translates a condition or a single value.</summary>
    public Term Translate(Expression expression) => ValueOf(uses.Visit(expression)!);

    /// <summary>Translates a value that may be a tuple, into one term for each part.</summary>
    public Term[] TranslateParts(Expression expression) =>
        KeyFormat.IsTuple(expression.Type)
            ? Array.ConvertAll(PartsOf(OperandOf(uses.Visit(expression)!)), ValueOf)
            : [Translate(expression)];

    /// <summary>Translates an index.</summary>
    /// <param name="list">A list whose elements come first in the indexed value, or null.</param>
    /// <param name="parts">The other parts of the indexed value.</param>
    /// <param name="where">Whether a record is in the index, or null.</param>
    public IndexSelector TranslateIndex(Expression? list, IEnumerable<Expression> parts, Expression? where)
    {
        Term condition = where is null ? Term.True : Translate(where);
        Sequence? elements = list is null ? null : SequenceOf(uses.Visit(list)!);
        depth = elements is null ? 0 : 1;
        IEnumerable<Operand> operands = parts.Select(part => OperandOf(uses.Visit(part)!));
        Term[] terms =
        [
            .. (elements is null ? operands : operands.Prepend(elements.Element))
                .SelectMany(PartsOf)
                .Select(ComparedValueOf),
        ];
        condition = Logic.And(condition, elements?.Condition ?? Term.True);
        return new(terms, elements?.List, condition == Term.True ? null : condition);
    }

    private static NotSupportedException Unknown(Expression expression) =>
        new($"Loom cannot compute {Lambdas.Show(expression)} from a stored record.");

    private Operand[] PartsOf(Operand operand) =>
        operand switch
        {
            TupleOperand tuple => [.. tuple.Parts.SelectMany(PartsOf)],
            JsonOperand stored when KeyFormat.IsTuple(stored.Type) =>
            [
                .. stored.Type.GenericTypeArguments.Select((_, i) => places.Member(stored, $"Item{i + 1}")),
            ],
            _ => [operand],
        };

    /// <summary>Returns the term by which a value is compared with constants, and indexed (<see cref="EnumNames"/>).</summary>
    private Term ComparedValueOf(Operand operand) =>
        StoredPlaces.NamesAt(operand) is { HasOneNameEach: true }
            ? new(TermKind.EnumName, ((JsonOperand)operand).Term)
            : ValueOf(operand);

    private Term ValueOf(Expression expression)
    {
        Operand operand = OperandOf(expression);
        return operand is JsonOperand stored && !ClrValues.IsSingle(stored.Type)
            ? throw new NotSupportedException(
                $"{Lambdas.Show(expression)} is no single value such as a number or a string, so use its properties."
            )
            : ValueOf(operand);
    }

    private Term ValueOf(Operand operand) =>
        operand switch
        {
            ValueOperand value => value.Term,
            JsonOperand stored => places.Read(stored),
            OpaqueOperand => throw QueryErrors.NotJson(),
            _ => throw new NotSupportedException(
                "A tuple can only be sorted by, indexed, or compared with Equals. Use its parts."
            ),
        };

    private Operand OperandOf(Expression expression)
    {
        RuntimeHelpers.EnsureSufficientExecutionStack();
        return expression switch
        {
            _ when uses.IsValue(expression) => ConstantOf(uses.ValueOf(expression)),
            ParameterExpression parameter => parameters.GetValueOrDefault(parameter) ?? throw Unknown(parameter),
            MemberExpression member => OperandOfMember(member),
            NewExpression made => OperandOfNew(made),
            MethodCallExpression call => OperandOfCall(call),
            BinaryExpression { NodeType: ExpressionType.ArrayIndex } item => ItemOf(item, item.Left, item.Right),
            UnaryExpression
            {
                NodeType: ExpressionType.Convert or ExpressionType.ConvertChecked or ExpressionType.TypeAs
            } cast => OperandOfCast(cast),
            ConditionalExpression choice when uses.IsValue(choice.Test) => OperandOf(
                uses.ValueOf(choice.Test) is true ? choice.IfTrue : choice.IfFalse
            ),
            _ => new ValueOperand(ResultOfOperator(expression)),
        };
    }

    private static Operand ConstantOf(object? value) =>
        value is ITuple tuple
            ? new TupleOperand([.. Enumerable.Range(0, tuple.Length).Select(i => ConstantOf(tuple[i]))])
            : new ValueOperand(Term.Of(ClrValues.ToScalar(value)));

    private Operand OperandOfNew(NewExpression made) =>
        made switch
        {
            { Arguments.Count: > 0 } when KeyFormat.IsTuple(made.Type) => new TupleOperand([
                .. made.Arguments.Select(OperandOf),
            ]),
            { Arguments: [var year, var month, var day] }
                when (made.Type == typeof(DateTime) || made.Type == typeof(DateOnly)) && day.Type == typeof(int) =>
                new ValueOperand(
                    new Term(TermKind.NewDate, ValueOf(year), ValueOf(month), ValueOf(day)).WithType(made.Type)
                ),
            _ => throw Unknown(made),
        };

    private Operand OperandOfMember(MemberExpression member)
    {
        string name = member.Member.Name;
        Expression owner = member.Expression!;
        if (Nullable.GetUnderlyingType(owner.Type) is not null)
        {
            return name == "Value" ? OperandOf(owner) : new ValueOperand(Logic.Not(IsNull(owner)));
        }

        if (name is "Count" or "Length" && IsCollection(owner.Type))
        {
            return new ValueOperand(CountOf(SequenceOf(owner), member));
        }

        return OperandOf(owner) switch
        {
            OpaqueOperand => throw QueryErrors.NotJson(),
            TupleOperand tuple when name is ['I', 't', 'e', 'm', var digit] => tuple.Parts[digit - '1'],
            TupleOperand entry when name is "Key" or "Value" => entry.Parts[name == "Key" ? 0 : 1],
            JsonOperand { Inner.Kind: JsonTypeInfoKind.Object } stored => places.Member(stored, name, member.Member),
            var text when owner.Type == typeof(string) => new ValueOperand(new(TermKind.Length, ValueOf(text))),
            var time when HasTimePart(owner.Type, name) => new ValueOperand(
                new(TermKind.TimePart, ValueOf(time)) { Name = name }
            ),
            var id when IsValueOfId(member) => new ValueOperand(ValueOf(id)),
            _ => throw Unknown(member),
        };
    }

    private static bool HasTimePart(Type type, string name) =>
        Scalar.KindOf(ClrValues.FormOf(type)) is >= ScalarKind.Date and <= ScalarKind.TimeOfDay
        && TimeFunctions.HasPart(name, type == typeof(TimeSpan));

    /// <summary>Returns whether a member is the one value that an id holds, as in <c>order.Id.Value</c>.</summary>
    private static bool IsValueOfId(MemberExpression member) =>
        !TypeFacts.IsOfRuntime(member.Expression!.Type)
        && ClrValues.IsSingle(member.Expression.Type)
        && IdConversion.Of(member.Expression.Type).Property?.Name == member.Member.Name;
}
