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
