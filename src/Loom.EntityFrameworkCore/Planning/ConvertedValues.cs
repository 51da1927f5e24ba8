using System.Linq.Expressions;
using Microsoft.EntityFrameworkCore.Query.SqlExpressions;
using Microsoft.EntityFrameworkCore.Storage.ValueConversion;

namespace Loom.EntityFrameworkCore.Planning;

/// <summary>Rejects arithmetic that means something else for the stored form of a value than for the value.</summary>
internal static class ConvertedValues
{
    public static void RequireComputable(SqlBinaryExpression binary)
    {
        bool isProduct = binary.OperatorType is ExpressionType.Multiply or ExpressionType.Divide;
        if (
            isProduct
            || binary.OperatorType
                is ExpressionType.Add
                    or ExpressionType.Subtract
                    or ExpressionType.Modulo
                    or ExpressionType.And
                    or ExpressionType.Or
                    or ExpressionType.ExclusiveOr
        )
        {
            RequireNumber(binary.Left);
            RequireNumber(binary.Right);
        }

        // EF Core converts the factor too. With amounts in cents, 10 * 1.1 would be 1100.
        if (isProduct && IsScaled(binary.Left) && IsScaled(binary.Right))
        {
            throw Refusal();
        }
    }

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

    private static bool IsScaled(SqlExpression value) =>
        value.TypeMapping?.Converter is { } converter
        && IsNumeric(converter.ModelClrType)
        && !Plain(converter.ModelClrType).IsEnum
        && !(
            converter.GetType().IsGenericType
            && converter.GetType().GetGenericTypeDefinition() == typeof(CastingConverter<,>)
        );

    private static bool IsNumeric(Type type) =>
        Type.GetTypeCode(Plain(type)) is >= TypeCode.SByte and <= TypeCode.Decimal;

    private static Type Plain(Type type) => Nullable.GetUnderlyingType(type) ?? type;

    private static NotSupportedException Refusal() =>
        new(
            "The statement computes with a property that has a value converter, and the stored form would give a wrong result. Nothing was applied. Compute after AsEnumerable(), and save with SaveChanges, or store the property without HasConversion."
        );
}
