using System.Globalization;

namespace Loom.Store.Records;

/// <summary>
/// One part of a key as text. This is a stored format (docs/embed/records.md): a change here loses the records of
/// users.
/// </summary>
internal static class KeyPart
{
    /// <summary>No escaped string is this text. It sorts before all values but the empty string, which has no bytes.</summary>
    public const string Null = "\u0001";

    private const string TimeFormat = "yyyy-MM-dd'T'HH:mm:ss.fffffff'Z'";
    private static readonly CultureInfo Invariant = CultureInfo.InvariantCulture;

    /// <summary>The name of a type's text. Types with the same name can share an index. Null: the type has none.</summary>
    public static string? FormOf(Type type, bool isIndexed) =>
        IsInteger(type) ? KeyForms.Integer
        : type == typeof(string) ? KeyForms.String
        : type == typeof(bool) ? KeyForms.Bool
        : type == typeof(Guid) ? KeyForms.Guid
        : type == typeof(DateOnly) ? KeyForms.Date
        : type == typeof(DateTimeOffset) || type == typeof(DateTime) ? KeyForms.Time
        : !isIndexed ? null
        : type == typeof(decimal) ? KeyForms.Decimal
        : type == typeof(double) ? KeyForms.Double
        : type == typeof(float) ? KeyForms.Float
        : type == typeof(TimeSpan) ? KeyForms.Duration
        : type == typeof(TimeOnly) ? KeyForms.TimeOfDay
        : null;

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
            DateTimeOffset time => time.UtcDateTime.ToString(TimeFormat, Invariant),
            // An unspecified time counts as UTC: its entry must not depend on the zone of the process.
            DateTime time => (time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).ToString(
                TimeFormat,
                Invariant
            ),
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

    public static object Read(Type type, string text) =>
        type == typeof(string) ? Unescape(text)
        : type == typeof(bool) ? bool.Parse(text)
        : type == typeof(Guid) ? Guid.ParseExact(text, "D")
        : type == typeof(DateOnly) ? DateOnly.ParseExact(text, "O", Invariant)
        : type == typeof(DateTimeOffset)
            ? DateTimeOffset.ParseExact(text, TimeFormat, Invariant, DateTimeStyles.AssumeUniversal)
        : type == typeof(DateTime) ? ((DateTimeOffset)Read(typeof(DateTimeOffset), text)).UtcDateTime
        : ReadInteger(type, text);

    /// <summary>Enums are integers here.</summary>
    private static bool IsInteger(Type type) => Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.UInt64;

    /// <summary>A minus sorts before all digits. The distance from the smallest number rises with the number.</summary>
    private static string WriteSigned(long number) =>
        number >= 0 ? number.ToString("d20", Invariant) : "-" + (number - long.MinValue).ToString("d19", Invariant);

    /// <summary>29 digits, a point and 28 digits. After a minus each digit is taken from 9, which reverses the order.</summary>
    private static string WriteDecimal(decimal number)
    {
        string digits = Math.Abs(number).ToString("f28", Invariant).PadLeft(58, '0');
        return number >= 0 ? digits : "-" + string.Concat(digits.Select(c => c == '.' ? c : (char)('9' - c + '0')));
    }

    /// <summary>
    /// 16 hexadecimal digits in the order of <see cref="double.CompareTo(double)"/>: every NaN is one value and comes
    /// first, and the two zeros are one value. The bits of a positive number rise with it, and those of a negative one
    /// fall, so these are inverted.
    /// </summary>
    private static string WriteDouble(double number)
    {
        const ulong sign = 1UL << 63;
        ulong bits = BitConverter.DoubleToUInt64Bits(number);
        ulong ordered =
            double.IsNaN(number) ? 0
            : number < 0 ? ~bits
            : bits | sign;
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

    /// <summary>Frees the character 0 for the separator, and keeps the order.</summary>
    private static string Escape(string text) =>
        text.Replace("\u0001", "\u0001\u0002", StringComparison.Ordinal)
            .Replace("\0", "\u0001\u0001", StringComparison.Ordinal);

    private static string Unescape(string text) =>
        text.Replace("\u0001\u0001", "\0", StringComparison.Ordinal)
            .Replace("\u0001\u0002", "\u0001", StringComparison.Ordinal);
}
