using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Loom.Core.Model;

namespace Loom.Core.Records;

/// <summary>The names under which the values of an enum are stored, and the terms that need only some of them.</summary>
/// <remarks>
/// A term that held all names would change when a member is appended, and its index would be built again. So an index holds
/// the stored name itself, and a comparison lists only the names that it asks for. The price is that such an index cannot
/// sort by the enum, whose order is that of its numbers.
/// </remarks>
/// <param name="Numbers">The number of each name, in the order of the names.</param>
/// <param name="HasOneNameEach">Whether a stored name tells one value from all others, which it does not for flags, or
/// for two members with one number.</param>
internal sealed record EnumNames(Dictionary<string, decimal> Numbers, bool HasOneNameEach)
{
    /// <summary>Returns the names of an enum, or null if it is stored as numbers.</summary>
    public static EnumNames? Of(Type type, JsonTypeInfo contract)
    {
        SortedDictionary<string, decimal> numbers = new(StringComparer.Ordinal);
        foreach (object number in Enum.GetValuesAsUnderlyingType(type))
        {
            JsonElement stored = JsonSerializer.SerializeToElement(Enum.ToObject(type, number), contract);
            if (stored.ValueKind == JsonValueKind.String)
            {
                numbers[stored.GetString()!] = Convert.ToDecimal(number, CultureInfo.InvariantCulture);
            }
        }

        if (numbers.Count == 0)
        {
            return null;
        }

        // After a rename, two names have one number. Only one of them is written, but both are read.
        string[] members = Enum.GetNames(type);
        foreach (string name in members)
        {
            numbers.TryAdd(name, Convert.ToDecimal(Enum.Parse(type, name), CultureInfo.InvariantCulture));
        }

        bool hasAliases = numbers.Values.Distinct().Count() < members.Length;
        bool differsByCase = numbers
            .GroupBy(one => FixedUnicode.ToUpper(one.Key))
            .Any(same => same.DistinctBy(one => one.Value).Count() > 1);
        return new(
            new(numbers),
            !type.IsDefined(typeof(FlagsAttribute), inherit: false) && !hasAliases && !differsByCase
        );
    }

    /// <summary>Returns what <see cref="TermKind.EnumName"/> may give for a value: its names, and its digits.</summary>
    public IEnumerable<Scalar> NamesOf(Scalar value) =>
        value.IsNull
            ? [value]
            : Numbers
                .Where(one => (Int128)one.Value == value.Integer)
                .Select(one => TextFunctions.ToUpper(Scalar.Of(one.Key)))
                .Append(StoredEnums.NameOf(value.Integer));

    /// <summary>Returns a term for the stored flags that is right for the bits of a mask.</summary>
    public Term FlagsAt(Term json, Int128 mask) =>
        new(TermKind.KnownFlags, json)
        {
            Numbers = new SortedDictionary<string, decimal>(
                Numbers.Where(one => ((Int128)one.Value & mask) != 0).ToDictionary(),
                StringComparer.Ordinal
            ),
        };
}
