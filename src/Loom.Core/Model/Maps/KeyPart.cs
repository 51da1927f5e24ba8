using System.Globalization;

namespace Loom.Core.Model;

/// <summary>Encodes one part of a key as text whose UTF-8 bytes sort like the values, and decodes it.</summary>
/// <remarks>
/// This is a stored format (docs/reference/keys.md). After a change here, users would no longer find their records.
/// Each form keeps the order of its type, and none contains the character 0, which separates the parts of a tuple.
/// </remarks>
internal static class KeyPart
{
    /// <summary>The character between the parts of a tuple.</summary>
    public const char Separator = '\0';

    /// <summary>
    /// The text of a null in an index. It sorts before all values, because an index writes text as <see cref="TextOrder"/> does.
    /// </summary>
    public const string Null = "\u0001";

    // The round-trip format "O" writes the same for a time in UTC, and is several times faster.
    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.fffffff'Z'";
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>
    /// Returns the name of the encoding with which a type is stored in a key (<see cref="KeyForms"/>), or null if the
    /// type has none. Types whose encodings have the same name can share an index.
    /// </summary>
    public static string? FormOf(Type type, bool isIndexed) =>
        type switch
        {
            _ when IsInteger(type) => KeyForms.Integer,
            _ when type == typeof(string) => KeyForms.String,
            _ when type == typeof(bool) => KeyForms.Bool,
            _ when type == typeof(Guid) => KeyForms.Guid,
            _ when type == typeof(DateOnly) => KeyForms.Date,
            _ when type == typeof(DateTimeOffset) || type == typeof(DateTime) => KeyForms.Time,

            // The other types can be indexed, but cannot be the key of a map.
            _ when !isIndexed => null,
            _ when type == typeof(decimal) => KeyForms.Decimal,
            _ when type == typeof(double) => KeyForms.Double,
            _ when type == typeof(float) => KeyForms.Float,
            _ when type == typeof(TimeSpan) => KeyForms.Duration,
            _ when type == typeof(TimeOnly) => KeyForms.TimeOfDay,
            _ => null,
        };

    public static string Write(Type type, object? part)
    {
        // All integers have one form, so the literal 7 may stand for a long.
        if (part is null || (part.GetType() != type && !(IsInteger(type) && IsInteger(part.GetType()))))
        {
            throw new ArgumentException(
                $"A part of the key is {part?.GetType().Name ?? "null"}. Give a {type.Name}.",
                nameof(part)
            );
        }

        return part switch
        {
            string text => Escape(text),
            long number => WriteSigned(number),
            bool flag => flag ? "true" : "false",
            Guid guid => guid.ToString("D"),
            DateOnly day => day.ToString("O", Invariant),
            DateTimeOffset time => time.UtcDateTime.ToString("O", Invariant),
            // An unspecified time counts as UTC: its entry must not depend on the zone of the process.
            DateTime { Kind: DateTimeKind.Local } time => time.ToUniversalTime().ToString("O", Invariant),
            DateTime time => DateTime.SpecifyKind(time, DateTimeKind.Utc).ToString("O", Invariant),
            decimal number => WriteDecimal(number),
            double number => WriteDouble(number),
            float number => WriteDouble(number),
            TimeSpan duration => WriteSigned(duration.Ticks),
            TimeOnly time => time.ToString("O", Invariant),
            _ when Convert.GetTypeCode(part) == TypeCode.UInt64 => Convert
                .ToUInt64(part, Invariant)
                .ToString("d20", Invariant),
            _ => WriteSigned(Convert.ToInt64(part, Invariant)),
        };
    }

    /// <summary>Returns what <see cref="Write"/> makes of an integer that is not negative, in UTF-8.</summary>
    public static byte[] WriteUnsigned(ulong number)
    {
        byte[] digits = new byte[20];
        _ = number.TryFormat(digits, out _, "d20", Invariant);
        return digits;
    }

    /// <summary>Returns what <see cref="Write"/> makes of a time in UTC, in UTF-8.</summary>
    public static byte[] WriteTime(long ticks)
    {
        byte[] text = new byte[28];
        _ = new DateTime(ticks, DateTimeKind.Utc).TryFormat(text, out _, "O", Invariant);
        return text;
    }

    public static object Read(Type type, string text) =>
        type switch
        {
            _ when type == typeof(string) => Unescape(text),
            _ when type == typeof(bool) => bool.Parse(text),
            _ when type == typeof(Guid) => Guid.ParseExact(text, "D"),
            _ when type == typeof(DateOnly) => DateOnly.ParseExact(text, "O", Invariant),
            _ when type == typeof(DateTimeOffset) => ReadTime(text),
            _ when type == typeof(DateTime) => ReadTime(text).UtcDateTime,
            _ => ReadInteger(type, text),
        };

    private static DateTimeOffset ReadTime(string text) =>
        DateTimeOffset.ParseExact(text, TimeFormat, Invariant, DateTimeStyles.AssumeUniversal);

    /// <summary>Returns whether a type is an integer type or an enum.</summary>
    private static bool IsInteger(Type type) => Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64;

    /// <summary>
    /// Encodes an integer as 20 digits. A negative one becomes a minus, which sorts before all digits, and its distance
    /// from <c>long.MinValue</c>, which rises with the number.
    /// </summary>
    private static string WriteSigned(long number) =>
        number >= 0 ? number.ToString("d20", Invariant) : "-" + (number - long.MinValue).ToString("d19", Invariant);

    /// <summary>
    /// Encodes a decimal as 29 digits, a point and 28 digits. After a minus, each digit is subtracted from 9, which
    /// reverses the order.
    /// </summary>
    private static string WriteDecimal(decimal number)
    {
        string digits = Math.Abs(number).ToString("f28", Invariant).PadLeft(58, '0');
        return number >= 0 ? digits : "-" + string.Concat(digits.Select(c => c == '.' ? c : (char)('9' - c + '0')));
    }

    /// <summary>
    /// Encodes a double as 16 hexadecimal digits in the order of <see cref="double.CompareTo(double)"/>: every NaN is
    /// one value and comes first, and the two zeros are one value. The bits of a positive number rise with the number.
    /// Those of a negative number fall as it rises, so they are inverted.
    /// </summary>
    private static string WriteDouble(double number)
    {
        const ulong sign = 1UL << 63;
        ulong bits = BitConverter.DoubleToUInt64Bits(number);
        ulong ordered = number switch
        {
            _ when double.IsNaN(number) => 0UL,
            < 0 => ~bits,
            _ => bits | sign,
        };
        return ordered.ToString("x16", Invariant);
    }

    private static object ReadInteger(Type type, string text)
    {
        // The most common key needs no conversion.
        if (type == typeof(long) && !text.StartsWith('-'))
        {
            return long.Parse(text, NumberStyles.None, Invariant);
        }

        object wide = text.StartsWith('-')
            ? (object)(long.Parse(text.AsSpan(1), NumberStyles.None, Invariant) + long.MinValue)
            : ulong.Parse(text, NumberStyles.None, Invariant);
        object number = Convert.ChangeType(wide, Type.GetTypeCode(type), Invariant);
        return type.IsEnum ? Enum.ToObject(type, number) : number;
    }

    /// <summary>
    /// Escapes the characters 0 and 1 in a way that keeps the order, so that 0 is free to be the separator.
    /// </summary>
    private static string Escape(string text) =>
        text.Replace("\u0001", "\u0001\u0002", StringComparison.Ordinal)
            .Replace("\0", "\u0001\u0001", StringComparison.Ordinal);

    private static string Unescape(string text) =>
        text.Replace("\u0001\u0001", "\0", StringComparison.Ordinal)
            .Replace("\u0001\u0002", "\u0001", StringComparison.Ordinal);
}
