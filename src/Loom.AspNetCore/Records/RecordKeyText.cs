using System.Buffers;
using System.Globalization;
using System.Text;
using Loom.Core.Model;
using Loom.Core.Records;

namespace Loom.AspNetCore.Records;

/// <summary>
/// Converts between the stored key of a record and the text that people write for it in <c>loom map</c> and the
/// dashboard, such as <c>42</c>, <c>acme,42</c> or <c>"Doe, Ann"</c>.
/// </summary>
/// <remarks>The node does not know the application's types, so it goes by the stored form alone. Each stored key has
/// one text, and <see cref="Parse"/> turns that text back into exactly this key. A text that a person types may have
/// several <i>readings</i>, which are the stored keys that it could mean.</remarks>
internal static class RecordKeyText
{
    /// <summary>
    /// The max number of parts in a tuple key. It also bounds how many stored keys one written text can mean.
    /// </summary>
    private const int MaxParts = 7;

    /// <summary>Returns the text that people see and write for a stored key.</summary>
    /// <param name="id">The stored key, without the prefix of its map.</param>
    public static string Show(ReadOnlySpan<byte> id) => Join(id, ShowPart);

    /// <summary>
    /// Returns the key of a record with the stored text of each part in quotes. Unlike the usual spelling, that text
    /// can mean only one stored key.
    /// </summary>
    public static string ShowQuoted(ReadOnlySpan<byte> id) => Join(id, Quote);

    /// <summary>Returns the stored key for which <see cref="Show"/> returns this text.</summary>
    /// <exception cref="FormatException">A quote or an escape is broken.</exception>
    public static byte[] Parse(string text) => KeyWords.Join(KeyWords.Split(text).Select(word => ReadingsOf(word)[0]));

    /// <summary>
    /// Returns all stored keys that a person may mean by this text. A shell removes quotes, so <c>42</c> may be a
    /// string, and <c>Doe, Ann</c> may be one string and no tuple. The caller looks which of them exists.
    /// </summary>
    public static List<byte[]> Readings(string text)
    {
        byte[] whole = Encoding.UTF8.GetBytes(text);
        List<KeyWord> words;
        try
        {
            words = KeyWords.Split(text);
        }
        catch (FormatException)
        {
            return [whole];
        }

        List<byte[][]> keys =
        [
            [],
        ];
        foreach (KeyWord word in words)
        {
            byte[][] readings = words.Count <= MaxParts ? ReadingsOf(word) : ReadingsOf(word)[..1];
            keys = [.. from key in keys from reading in readings select (byte[][])[.. key, reading]];
        }

        List<byte[]> ids = [.. keys.Select(KeyWords.Join)];
        if (words.Count > 1 && !words.Exists(word => word.IsQuoted))
        {
            ids.Add(whole);
        }

        return ids;
    }

    /// <summary>
    /// Returns the ranges of the records whose tuple keys start with the whole parts that a person has written. There
    /// is one range for each stored key that the text can mean, as <c>42</c> can be a number or a string.
    /// </summary>
    public static IEnumerable<KeyRange> RangesOf(MapKeys map, string text) =>
        Readings(text).Select(id => new KeyRange(map.Record(id), map.Record([.. id, (byte)KeyFormat.AfterSeparator])));

    /// <summary>
    /// Returns the stored forms that one written part of a record's key could mean, as <c>42</c> can be a number or a
    /// string. The first is the one that <see cref="Show"/> means.
    /// </summary>
    private static byte[][] ReadingsOf(KeyWord word)
    {
        if (word.IsQuoted)
        {
            return [word.Bytes];
        }

        if (StoredInteger(word.Text) is { } number)
        {
            return number == word.Text ? [word.Bytes] : [KeyText.Bytes(number), word.Bytes];
        }

        string? usual = KeyPartText.Parse(KeyForms.Guid, word.Text) ?? KeyPartText.Parse(KeyForms.Time, word.Text);
        return usual is null || usual == word.Text ? [word.Bytes] : [word.Bytes, KeyText.Bytes(usual)];
    }

    /// <summary>
    /// Returns the stored form of an integer, or null unless the text is an integer in its shortest spelling. So
    /// <c>007</c> is a string.
    /// </summary>
    private static string? StoredInteger(string text) =>
        KeyPartText.Parse(KeyForms.Integer, text) is { } stored && ShowInteger(stored) == text ? stored : null;

    /// <summary>
    /// Returns the usual spelling of a stored integer, or null unless the text is exactly what a map stores for one.
    /// </summary>
    public static string? ShowInteger(string stored)
    {
        bool isNegative = stored.StartsWith('-');
        if (
            stored.Length != 20
            || !ulong.TryParse(stored.AsSpan(isNegative ? 1 : 0), NumberStyles.None, null, out ulong digits)
        )
        {
            return null;
        }

        Int128 number = isNegative ? (Int128)digits + long.MinValue : digits;
        string shown = number.ToString(CultureInfo.InvariantCulture);
        return KeyPartText.Parse(KeyForms.Integer, shown) == stored ? shown : null;
    }

    private static string Join(ReadOnlySpan<byte> id, Func<byte[], string> show)
    {
        List<string> parts = [];
        foreach (Range part in id.Split((byte)KeyFormat.Separator))
        {
            parts.Add(show(id[part].ToArray()));
        }

        return string.Join(',', parts);
    }

    private static string ShowPart(byte[] part)
    {
        string text = Encoding.UTF8.GetString(part);
        if (ShowInteger(text) is { } number)
        {
            return number;
        }

        bool isPlain = text.Length > 0 && text.All(IsPlain) && StoredInteger(text) is null;
        return isPlain ? text : Quote(part);
    }

    /// <summary>Returns whether a character needs no quotes, either in a key's text or in a shell.</summary>
    private static bool IsPlain(char letter) =>
        char.IsLetterOrDigit(letter) || letter is '-' or '_' or '.' or ':' or '/' or '@' or '+' or '=';

    private static string Quote(byte[] part)
    {
        StringBuilder text = new("\"");
        for (ReadOnlySpan<byte> rest = part; !rest.IsEmpty; )
        {
            bool isText = Rune.DecodeFromUtf8(rest, out Rune letter, out int length) == OperationStatus.Done;
            if (isText && IsVisible(letter))
            {
                text.Append(letter.Value is '"' or '\\' ? "\\" : "").Append(letter);
            }
            else
            {
                foreach (byte one in rest[..length])
                {
                    text.Append(CultureInfo.InvariantCulture, $"\\x{one:x2}");
                }
            }

            rest = rest[length..];
        }

        return text.Append('"').ToString();
    }

    /// <summary>
    /// Returns whether a character may be shown as it is. An invisible one would let one key look like another, or
    /// break the line.
    /// </summary>
    private static bool IsVisible(Rune letter) =>
        Rune.GetUnicodeCategory(letter)
            is not (
                UnicodeCategory.Control
                or UnicodeCategory.Format
                or UnicodeCategory.LineSeparator
                or UnicodeCategory.ParagraphSeparator
            );
}
