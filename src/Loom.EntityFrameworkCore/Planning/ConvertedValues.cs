using System.Linq.Expressions;
using Loom.EntityFrameworkCore.Model;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Rejects arithmetic that means something else for the stored form of a value than for the value.</summary>
internal static class ConvertedValues
{
    public static void RequireComputable(SqlBinaryExpression binary)
    {
        SqlExpression left = binary.Left;
        SqlExpression right = binary.Right;
        if (binary.Type == typeof(string))
        {
            return;
        }

        if (binary.Type != typeof(bool))
        {
            RequireNumber(left);
            RequireNumber(right);
        }

        // With amounts in cents, EF Core converts a factor of 1.1 to 110, and a column of euros not at all.
        bool isRight = binary.OperatorType switch
        {
            _ when !IsScaled(left) && !IsScaled(right) => true,
            ExpressionType.Multiply => IsScaled(left) != IsScaled(right) && IsScaled(binary),
            ExpressionType.Divide => !IsScaled(right) && IsScaled(binary),
            _ => IsScaled(left) == IsScaled(right),
        };
        if (!isRight)
        {
            throw Refusal();
        }
    }

    public static void RequireComputable(SqlUnaryExpression unary)
    {
        if (unary.OperatorType is ExpressionType.Negate or ExpressionType.Not or ExpressionType.OnesComplement)
        {
            RequireNumber(unary.Operand);
        }
        else if (unary.OperatorType == ExpressionType.Convert && IsScaled(unary.Operand) && !HasScale(unary))
        {
            throw Refusal();
        }
    }

    /// <summary>Returns the type to which a cast converts its operand.</summary>
    public static Type TargetOf(SqlUnaryExpression cast) =>
        cast.TypeMapping is { } mapping && !HasScale(cast) ? Values.StoredTypeOf(mapping) : cast.Type;

    /// <summary>Throws if a number or an enum is stored as something else, such as text.</summary>
    public static void RequireNumber(SqlExpression value)
    {
        if (
            value.TypeMapping?.Converter is { } converter
            && IsNumeric(converter.ModelClrType)
            && !IsNumeric(converter.ProviderClrType)
        )
        {
            throw Refusal();
        }
    }

    /// <summary>Returns whether a number may be stored as another number. A converter that only casts keeps it.</summary>
    private static bool IsScaled(SqlExpression value) =>
        value is SqlUnaryExpression { OperatorType: ExpressionType.Convert } cast
            ? IsScaled(cast.Operand)
            : HasScale(value);

    /// <summary>EF Core gives a cast the mapping of its neighbor, although the cast converts nothing to that scale.</summary>
    private static bool HasScale(SqlExpression value) =>
        value.TypeMapping?.Converter is { } converter
        && IsNumeric(converter.ModelClrType)
        && IsNumeric(converter.ProviderClrType)
        && !Plain(converter.ModelClrType).IsEnum
        && !IsCast(converter.ConvertToProviderExpression.Body);

    private static bool IsCast(Expression body) =>
        body is ParameterExpression
        || (
            body is UnaryExpression { NodeType: ExpressionType.Convert or ExpressionType.ConvertChecked } cast
            && IsCast(cast.Operand)
        );

    private static bool IsNumeric(Type type) =>
        Type.GetTypeCode(Plain(type)) is >= TypeCode.SByte and <= TypeCode.Decimal;

    private static Type Plain(Type type) => Nullable.GetUnderlyingType(type) ?? type;

    private static NotSupportedException Refusal() =>
        new(
            "The statement computes with a property that has a value converter, and the stored form would give a wrong result. Nothing was applied. Compute after AsEnumerable(), and save with SaveChanges, or store the property without HasConversion."
        );
}
