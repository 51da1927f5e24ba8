using System.Globalization;
using Loom.Core.Model;
using Loom.Core.Values;

namespace Loom.Core.Records;

/// <summary>Converts between the values of C# and those with which terms compute. An id counts as the value that it holds.</summary>
internal static class ClrValues
{
    public static Type Unwrap(Type type) => Nullable.GetUnderlyingType(type) ?? type;

    /// <summary>Returns the form of a built-in type or an enum (<see cref="KeyForms"/>), or null for any other type.</summary>
    public static string? FormOf(Type type) => KeyPart.FormOf(Unwrap(type), isIndexed: true);

    /// <summary>Returns whether values of a type are single values: of a built-in type, an enum, or an id.</summary>
    public static bool IsSingle(Type type)
    {
        try
        {
            return FormOf(type) is not null || new KeyPartFormat(type, isIndexed: true).Form is not null;
        }
        catch (NotSupportedException)
        {
            return false;
        }
    }

    /// <summary>Returns a term whose result has a type of number, and is rounded or wrapped around as that type is.</summary>
    public static Term WithType(this Term term, Type type)
    {
        TypeCode code = Type.GetTypeCode(Unwrap(type));
        return term with
        {
            Form = FormOf(type),
            IsUnsigned = code is TypeCode.Byte or TypeCode.UInt16 or TypeCode.UInt32 or TypeCode.UInt64,
            Bits = code switch
            {
                TypeCode.SByte or TypeCode.Byte => 8,
                TypeCode.Int16 or TypeCode.UInt16 => 16,
                TypeCode.Int32 or TypeCode.UInt32 => 32,
                TypeCode.Int64 or TypeCode.UInt64 => 64,
                _ => 0,
            },
        };
    }

    /// <exception cref="NotSupportedException">It is no single value.</exception>
    /// <exception cref="ArgumentException">It is a local time.</exception>
    public static Scalar ToScalar(object? value) =>
        value switch
        {
            null => Scalar.Null,
            string text => Scalar.Of(text),
            char letter => Scalar.Of(letter.ToString()),
            bool flag => Scalar.Of(flag),
            decimal number => Scalar.Of(number),
            double number => Scalar.Of(number),
            float number => Scalar.Of(number),
            Guid guid => Scalar.Of(guid),
            DateOnly day => Scalar.Of(day),
            DateTime { Kind: DateTimeKind.Local } => throw QueryErrors.LocalTime(),
            DateTime time => Scalar.Of(time),
            DateTimeOffset time => Scalar.Of(time),
            TimeSpan duration => Scalar.Of(duration),
            TimeOnly time => Scalar.Of(time),
            _ when FormOf(value.GetType()) == KeyForms.Integer => Scalar.Of(
                (Int128)Convert.ToDecimal(value, CultureInfo.InvariantCulture)
            ),
            _ when IsSingle(value.GetType()) => ToScalar(IdConversion.Of(value.GetType()).ToValue(value)),
            _ => throw new NotSupportedException(
                $"A {TypeFacts.NameOf(value.GetType())} is no single value, so compare its properties."
            ),
        };

    /// <summary>Returns a computed value as the type that the lambda has for it.</summary>
    /// <exception cref="InvalidOperationException">It is null, and the type cannot be.</exception>
    /// <exception cref="OverflowException">It does not fit, as a sum may not.</exception>
    public static object? ToObject(in Scalar value, Type type)
    {
        if (value.IsNull)
        {
            return type.IsValueType && Unwrap(type) == type ? throw QueryErrors.NoValue(type) : null;
        }

        type = Unwrap(type);
        if (FormOf(type) is null)
        {
            IdConversion id = IdConversion.Of(type);
            return id.FromValue(ToObject(value, id.ValueType)!);
        }

        return value.Kind switch
        {
            ScalarKind.Text when type.IsEnum => throw QueryErrors.UnknownEnumName(type, ScalarText.Format(value)[1..]),
            ScalarKind.Text => ScalarText.Format(value),
            ScalarKind.Bool => value.IsTrue,
            ScalarKind.Integer => IntegerOf(value.Integer, type),
            ScalarKind.Decimal => value.Decimal,
            ScalarKind.Double => type == typeof(float) ? (object)(float)value.Double : value.Double,
            ScalarKind.Guid => value.Guid,
            ScalarKind.Date => DateOnly.FromDateTime(value.Clock),
            ScalarKind.Time when type == typeof(DateTimeOffset) => new DateTimeOffset(value.Clock.Ticks, value.Offset),
            ScalarKind.Time when value.TimeKind == DateTimeKind.Local => new DateTime(
                value.Ticks,
                DateTimeKind.Utc
            ).ToLocalTime(),
            ScalarKind.Time => value.Clock,
            ScalarKind.Duration => new TimeSpan(value.Ticks),
            _ => new TimeOnly(value.Ticks),
        };
    }

    private static object IntegerOf(Int128 value, Type type)
    {
        object number = Convert.ChangeType((decimal)value, Type.GetTypeCode(type), CultureInfo.InvariantCulture);
        return type.IsEnum ? Enum.ToObject(type, number) : number;
    }
}
