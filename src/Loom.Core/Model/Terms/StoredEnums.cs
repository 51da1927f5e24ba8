using System.Buffers;
using System.Globalization;
using System.Text;

namespace Loom.Core.Model;

/// <summary>Reads the stored value of an enum, which is a name, a list of names, or a number.</summary>
internal static class StoredEnums
{
    /// <summary>
    /// Returns the number of a name, or of a list of flags. A name that a newer version has added stays text, which equals
    /// no number and sorts after all of them.
    /// </summary>
    public static Scalar NumberOf(in Scalar stored, IReadOnlyDictionary<string, decimal> numbers)
    {
        // Nearly all values are one short, known name, which needs no string.
        Span<char> name = stackalloc char[64];
        if (
            numbers is Dictionary<string, decimal> table
            && Ascii.ToUtf16(stored.Bytes, name, out int length) == OperationStatus.Done
            && table.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name[..length], out decimal known)
        )
        {
            return Scalar.Of((Int128)known);
        }

        string text = ScalarText.Format(stored);
        Int128 number = Parse(text, numbers, out bool hasUnknown);
        return hasUnknown ? Scalar.Of("?" + text) : Scalar.Of(number);
    }

    /// <summary>Implements <see cref="TermKind.KnownFlags"/>.</summary>
    public static Scalar KnownFlagsOf(in Scalar json, IReadOnlyDictionary<string, decimal> numbers) =>
        Scalar.Of(
            json.Bytes is [(byte)'"', ..]
                ? Parse(ScalarText.Format(StoredScalars.ReadText(json)), numbers, out _)
                : Int128.Parse(json.Bytes, CultureInfo.InvariantCulture)
        );

    /// <summary>Implements <see cref="TermKind.EnumName"/>. It returns null for a list of names, which has no one name.</summary>
    public static Scalar NameOf(in Scalar json) =>
        json.Bytes is not [(byte)'"', ..] ? NameOf(Int128.Parse(json.Bytes, CultureInfo.InvariantCulture))
        : json.Bytes.Contains((byte)',') ? Scalar.Null
        : TextFunctions.ToUpper(TextFunctions.Trim(StoredScalars.ReadText(json)));

    public static Scalar NameOf(Int128 number) => Scalar.Of(number.ToString(CultureInfo.InvariantCulture));

    private static Int128 Parse(string text, IReadOnlyDictionary<string, decimal> numbers, out bool hasUnknown)
    {
        hasUnknown = false;
        if (numbers.TryGetValue(text, out decimal whole))
        {
            return (Int128)whole;
        }

        if (Int128.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out Int128 quoted))
        {
            return quoted;
        }

        Int128 flags = 0;
        foreach (string name in text.Split(',').Select(FixedUnicode.Trim))
        {
            // As in System.Text.Json, the exact name comes first, and then one that differs in case.
            string? known = numbers.ContainsKey(name)
                ? name
                : numbers.Keys.FirstOrDefault(one => Ascii.EqualsIgnoreCase(one, name));
            hasUnknown |= known is null;
            flags |= known is null ? 0 : (Int128)numbers[known];
        }

        return flags;
    }
}
