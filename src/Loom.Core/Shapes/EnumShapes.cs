using System.Globalization;
using System.Text.Json;

namespace Loom.Core.Shapes;

/// <summary>Describes enums, for keys and for each serializer.</summary>
internal static class EnumShapes
{
    /// <summary>Describes an enum, which may be nullable, that is stored as its numbers.</summary>
    public static TypeShape ByNumber(Type declared) => Of(declared, value => (value.ToString("D"), IsNumber: true));

    /// <summary>Describes an enum, which may be nullable, by what a function stores for each of its values.</summary>
    public static TypeShape Of(Type declared, Func<Enum, (string Text, bool IsNumber)> store)
    {
        Type type = Nullable.GetUnderlyingType(declared) ?? declared;
        MemberShape[] cases =
        [
            .. from name in Enum.GetNames(type)
            group name by store((Enum)Enum.Parse(type, name)) into same
            from one in CasesOf(same.Key.Text, same.Key.IsNumber, [.. same])
            select one with
            {
                Default = same.Key.IsNumber ? null : FlagsOf((Enum)Enum.Parse(type, same.First()), store),
            },
        ];
        string form = Array.Exists(cases, one => one.Meanings is not null)
            ? ShapeForms.EnumByNumber
            : ShapeForms.EnumByName;
        return new([ShapeForms.OfValue(declared, form)]) { Cases = cases, Source = type };
    }

    /// <summary>Of several names with one value only one is written, but all are read.</summary>
    private static IEnumerable<MemberShape> CasesOf(string stored, bool isNumber, string[] names) =>
        isNumber
            ? [new(stored) { Meanings = names }]
            : (names.Contains(stored) ? names : [stored]).Select(name => new MemberShape(name));

    /// <summary>Returns the stored names of the single flags in a value as a JSON text, or null if the enum has no flags.</summary>
    private static string? FlagsOf(Enum value, Func<Enum, (string Text, bool IsNumber)> store)
    {
        Type type = value.GetType();
        IEnumerable<string> flags =
            from name in Enum.GetNames(type)
            let flag = (Enum)Enum.Parse(type, name)
            where
                Int128.IsPow2(Int128.Abs(Int128.Parse(flag.ToString("D"), CultureInfo.InvariantCulture)))
                && value.HasFlag(flag)
            select store(flag).Text;
        return type.IsDefined(typeof(FlagsAttribute), inherit: false)
            ? $"\"{JsonEncodedText.Encode(string.Join(" | ", flags.Distinct().Order(StringComparer.Ordinal)))}\""
            : null;
    }
}
