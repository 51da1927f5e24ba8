using System.Globalization;
using System.Text;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>One part of a key that a person has written, without its quotes and escapes.</summary>
internal readonly record struct KeyWord(byte[] Bytes, bool IsQuoted)
{
    public string Text => Encoding.UTF8.GetString(Bytes);
}

/// <summary>
/// Splits a written key at its commas. A part in double quotes may hold commas, <c>\"</c>, <c>\\</c>, and <c>\xNN</c>
/// for any stored byte. Spaces around a part do not count.
/// </summary>
internal static class KeyWords
{
    /// <summary>Splits a written key into its parts, and removes their quotes and escapes.</summary>
    /// <exception cref="FormatException">A quote or an escape is broken.</exception>
    public static List<KeyWord> Split(string text)
    {
        List<KeyWord> words = [];
        ReadOnlySpan<byte> rest = Encoding.UTF8.GetBytes(text);
        while (true)
        {
            rest = rest.TrimStart((byte)' ');
            words.Add(rest is [(byte)'"', ..] ? TakeQuoted(ref rest) : TakeBare(ref rest));
            rest = rest.TrimStart((byte)' ');
            if (rest.IsEmpty)
            {
                return words;
            }

            rest = rest[0] == ',' ? rest[1..] : throw new FormatException("a comma must follow a closing quote");
        }
    }

    /// <summary>Joins the stored parts of a tuple.</summary>
    public static byte[] Join(IEnumerable<byte[]> parts) =>
        [.. parts.SelectMany(part => part.Prepend((byte)KeyFormat.Separator)).Skip(1)];

    private static KeyWord TakeBare(ref ReadOnlySpan<byte> rest)
    {
        int end = rest.IndexOf((byte)',') is >= 0 and int comma ? comma : rest.Length;
        KeyWord word = new(rest[..end].TrimEnd((byte)' ').ToArray(), IsQuoted: false);
        rest = rest[end..];
        return word;
    }

    private static KeyWord TakeQuoted(ref ReadOnlySpan<byte> rest)
    {
        List<byte> bytes = [];
        rest = rest[1..];
        while (rest is not [(byte)'"', ..])
        {
            (byte next, int length) = rest switch
            {
                [] => throw new FormatException("a closing quote is missing"),
                [(byte)'\\', (byte)'"' or (byte)'\\', ..] => (rest[1], 2),
                [(byte)'\\', (byte)'x', _, _, ..] => (byte.Parse(rest[2..4], NumberStyles.AllowHexSpecifier, null), 4),
                [(byte)'\\', ..] => throw new FormatException(
                    "a backslash must be followed by a quote, a backslash or xNN"
                ),
                _ => (rest[0], 1),
            };
            bytes.Add(next);
            rest = rest[length..];
        }

        rest = rest[1..];
        return new KeyWord([.. bytes], IsQuoted: true);
    }
}
