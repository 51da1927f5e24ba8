using System.Globalization;
using System.Linq.Expressions;
using System.Text.Json;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

// The constants, casts and operators that a selector may use.
internal sealed partial class SelectorTranslator
{
    private static IndexTerm Constant(object? value)
    {
        if (value is null)
        {
            return new(TermKind.Constant);
        }

        string form = KeyPart.FormOf(value.GetType(), isIndexed: true)
            ?? throw new NotSupportedException($"A {value.GetType().Name} cannot be a constant in an index.");
        string json = value switch
        {
            bool flag => flag ? "true" : "false",
            string text => $"\"{JsonEncodedText.Encode(text)}\"",
            _ when form == KeyForms.Integer => Format("D"),
            _ when form is KeyForms.Time or KeyForms.Date or KeyForms.TimeOfDay => $"\"{Format("O")}\"",
            _ => $"\"{Format(null)}\"",
        };
        return new(TermKind.Read, new IndexTerm(TermKind.Constant) { Value = JsonElement.Parse(json) }) { Form = form };

        string Format(string? format) => ((IFormattable)value).ToString(format, CultureInfo.InvariantCulture);
    }

    /// <summary>Returns whether an expression is a cast that changes no value, such as one from int to long.</summary>
    private static bool KeepsValue(UnaryExpression cast)
    {
        if (cast is not { NodeType: ExpressionType.Convert or ExpressionType.ConvertChecked, Method: null })
        {
            return false;
        }

        Type from = Nullable.GetUnderlyingType(cast.Operand.Type) ?? cast.Operand.Type;
        Type to = Nullable.GetUnderlyingType(cast.Type) ?? cast.Type;
        return to.IsAssignableFrom(from)
            || IsNullConstant(cast.Operand)
            || (
                RangeOf(from) is { } narrow
                && RangeOf(to) is { } wide
                && wide.Min <= narrow.Min
                && narrow.Max <= wide.Max
            );
    }

    /// <summary>Returns the values that an integer type or an enum can hold, or null for any other type.</summary>
    private static (long Min, ulong Max)? RangeOf(Type type) =>
        Type.GetTypeCode(type) switch
        {
            TypeCode.SByte => (sbyte.MinValue, (ulong)sbyte.MaxValue),
            TypeCode.Byte => (0, byte.MaxValue),
            TypeCode.Int16 => (short.MinValue, (ulong)short.MaxValue),
            TypeCode.UInt16 => (0, ushort.MaxValue),
            TypeCode.Int32 => (int.MinValue, int.MaxValue),
            TypeCode.UInt32 => (0, uint.MaxValue),
            TypeCode.Int64 => (long.MinValue, long.MaxValue),
            TypeCode.UInt64 => (0, ulong.MaxValue),
            _ => null,
        };

    private static bool IsNullConstant(Expression expression) =>
        expression
            is ConstantExpression { Value: null }
                or UnaryExpression
                {
                    NodeType: ExpressionType.Convert,
                    Method: null,
                    Operand: ConstantExpression { Value: null }
                };

    /// <summary>Translates the cast that C# puts around the 100 in <c>order.Discount &gt; 100</c> for a nullable number.</summary>
    private static IndexTerm ConvertedConstant(UnaryExpression cast, int number)
    {
        Type type = Nullable.GetUnderlyingType(cast.Type) ?? cast.Type;
        return Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal
            ? Constant(Convert.ChangeType(number, Type.GetTypeCode(type), CultureInfo.InvariantCulture))
            : throw Unknown(cast);
    }

    private IndexTerm IsNull(Expression expression)
    {
        SelectorOperand operand = OperandOf(expression);
        return new(TermKind.IsNull, operand is JsonOperand stored ? stored.Term : ValueOf(operand));
    }

    private IndexTerm ResultOfOperator(Expression expression) =>
        expression switch
        {
            ConstantExpression constant => Constant(constant.Value),
            UnaryExpression
            {
                NodeType: ExpressionType.Convert,
                Operand: ConstantExpression { Value: int number }
            } cast => ConvertedConstant(cast, number),
            UnaryExpression { NodeType: ExpressionType.ArrayLength } length => new(
                TermKind.Length,
                CollectionOf(length.Operand)
            ),
            UnaryExpression { NodeType: ExpressionType.Not, Method: null } not
                when not.Type == typeof(bool) || not.Type == typeof(bool?) => new(TermKind.Not, ValueOf(not.Operand)),
            ConditionalExpression choice => new(
                TermKind.If,
                ValueOf(choice.Test),
                ValueOf(choice.IfTrue),
                ValueOf(choice.IfFalse)
            ),
            BinaryExpression { NodeType: ExpressionType.Equal } equal => AreEqual(equal),
            BinaryExpression { NodeType: ExpressionType.NotEqual } equal => new(TermKind.Not, AreEqual(equal)),
            BinaryExpression binary => ResultOfBinary(binary),
            _ => throw Unknown(expression),
        };

    private IndexTerm AreEqual(BinaryExpression equal) =>
        equal switch
        {
            _ when IsNullConstant(equal.Right) => IsNull(equal.Left),
            _ when IsNullConstant(equal.Left) => IsNull(equal.Right),
            _ => Binary(TermKind.Equal, equal),
        };

    private IndexTerm ResultOfBinary(BinaryExpression binary) =>
        binary.NodeType switch
        {
            ExpressionType.LessThan => Binary(TermKind.Less, binary),
            ExpressionType.LessThanOrEqual => Binary(TermKind.LessOrEqual, binary),
            ExpressionType.GreaterThan => Binary(TermKind.Less, binary, isSwapped: true),
            ExpressionType.GreaterThanOrEqual => Binary(TermKind.LessOrEqual, binary, isSwapped: true),
            ExpressionType.AndAlso => Binary(TermKind.And, binary),
            ExpressionType.OrElse => Binary(TermKind.Or, binary),
            ExpressionType.Coalesce => Binary(TermKind.Coalesce, binary),
            _ => throw Unknown(binary),
        };

    /// <summary>Translates an operator between two values of one built-in type. Any other would be the application's code.</summary>
    private IndexTerm Binary(TermKind kind, BinaryExpression binary, bool isSwapped = false)
    {
        Type type = Nullable.GetUnderlyingType(binary.Left.Type) ?? binary.Left.Type;
        if (!TypeFacts.IsScalar(type) || type != (Nullable.GetUnderlyingType(binary.Right.Type) ?? binary.Right.Type))
        {
            throw Unknown(binary);
        }

        IndexTerm left = ValueOf(binary.Left);
        IndexTerm right = ValueOf(binary.Right);
        return isSwapped ? new(kind, right, left) : new(kind, left, right);
    }
}
