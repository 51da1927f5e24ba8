namespace Loom.Core.Shapes;

/// <summary>The names of the forms in a <see cref="TypeShape"/>. A single value has the name of its type in .NET. They are stored.</summary>
internal static class ShapeForms
{
    /// <summary>A type such as <c>JsonElement</c>, which takes whatever is stored and gives it back.</summary>
    public const string Any = "any";
    public const string Object = "object";
    public const string AbstractObject = "abstract object";
    public const string List = "list";
    public const string Stack = "stack";
    public const string Set = "set";
    public const string Dictionary = "dictionary";
    public const string EnumByName = "enum by name";
    public const string EnumByNumber = "enum by number";

    /// <summary>What a converter of the application writes. Loom does not know what is inside.</summary>
    public const string Converted = "the output of a converter";

    // Each type holds all values of those before it. Other numbers are not here, because an old server would round them.
    private static readonly string[][] Widenings =
    [
        [nameof(SByte), nameof(Int16), nameof(Int32), nameof(Int64)],
        [nameof(Byte), nameof(UInt16), nameof(UInt32), nameof(UInt64)],
        [nameof(Byte), nameof(UInt16), nameof(Int32)],
        [nameof(Byte), nameof(UInt16), nameof(UInt32), nameof(Int64)],
        [nameof(Byte), nameof(Int16)],
        [AbstractObject, Object],
    ];

    /// <summary>The name of the member that tells derived types apart, unless a class chooses another.</summary>
    public const string UsualDiscriminator = "$type";

    private static readonly string[] Fractions = [nameof(Single), nameof(Double), nameof(Decimal)];
    private static readonly string[] Times = [nameof(DateTime), nameof(DateTimeOffset)];

    // The forms that JSON stores as a text.
    private static readonly string[] Texts =
    [
        .. Times,
        nameof(String),
        nameof(Char),
        nameof(Guid),
        nameof(DateOnly),
        nameof(TimeOnly),
        nameof(TimeSpan),
        nameof(Uri),
        EnumByName,
    ];

    /// <summary>
    /// Returns whether the JSON of one form can be read as another, so that a <see cref="LoomFormerTypeAttribute"/> is enough to
    /// change it. That is not so where ordinary values would fail, as a 2.5 does as an integer.
    /// </summary>
    public static bool MayBecome(string former, string next)
    {
        if (former.EndsWith('?') && !next.EndsWith('?') && next is not (nameof(String) or Converted))
        {
            return false;
        }

        former = former.TrimEnd('?');
        next = next.TrimEnd('?');
        return (former, next) switch
        {
            (List, Set) or (Set, List) => true,
            (Converted, _) => IsSingleValue(next),
            (_, Converted) => IsSingleValue(former),
            (nameof(String), _) => Texts.Contains(next) && next != nameof(Char),
            (_, nameof(String)) => Texts.Contains(former),
            (EnumByNumber, _) => IsInteger(next) || next == EnumByName,
            (_, EnumByNumber or EnumByName) => IsInteger(former),
            _ when Times.Contains(next) => Times.Contains(former) || former == nameof(DateOnly),
            _ => Fractions.Contains(next) && (Fractions.Contains(former) || IsInteger(former)),
        };
    }

    public static bool IsInteger(string form) => Holds(nameof(Int64), form) || Holds(nameof(UInt64), form);

    private static bool IsSingleValue(string form) =>
        IsInteger(form) || Fractions.Contains(form) || Texts.Contains(form) || form is nameof(Boolean) or EnumByNumber;

    /// <summary>Returns the form of a single value. It ends with a question mark if the type is a nullable struct.</summary>
    public static string OfValue(Type type, string? name = null)
    {
        Type? inner = Nullable.GetUnderlyingType(type);
        bool isBytes = type == typeof(ReadOnlyMemory<byte>) || type == typeof(Memory<byte>);
        return (name ?? (isBytes ? typeof(byte[]) : inner ?? type).Name) + (inner is null ? "" : "?");
    }

    /// <summary>Returns whether a form reads each value of another as it was written.</summary>
    public static bool Holds(string wide, string narrow)
    {
        if (narrow.EndsWith('?') && !wide.EndsWith('?'))
        {
            return false;
        }

        wide = wide.TrimEnd('?');
        narrow = narrow.TrimEnd('?');
        return wide == narrow || Array.Exists(Widenings, row => row.SkipWhile(one => one != narrow).Contains(wide));
    }
}
