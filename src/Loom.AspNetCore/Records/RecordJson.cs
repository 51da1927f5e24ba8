using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using System.Text.Unicode;

namespace Loom.AspNetCore.Records;

/// <summary>Formats the stored JSON of a record so that people can read and search it.</summary>
internal static partial class RecordJson
{
    /// <summary>
    /// The max depth of JSON. A deeper value is treated as bytes. It is far above the 64 levels that a serializer
    /// allows by default.
    /// </summary>
    public const int MaxDepth = 500;

    /// <summary>
    /// Returns the same JSON on one line, with letters in place of their escapes: <c>Zo\u00EB</c> becomes <c>Zoë</c>.
    /// It works on the text, because parsing and writing could change a number.
    /// </summary>
    /// <returns>The readable JSON, or null if the bytes are not JSON, as with MessagePack.</returns>
    public static string? Readable(ReadOnlySpan<byte> value) =>
        IsJson(value) ? TokensOrSpace().Replace(Encoding.UTF8.GetString(value), Rewrite) : null;

    private static bool IsJson(ReadOnlySpan<byte> value)
    {
        Utf8JsonReader reader = new(value, new JsonReaderOptions { MaxDepth = MaxDepth });
        try
        {
            return Utf8.IsValid(value) && reader.Read() && reader.TrySkip() && !reader.Read();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static string Rewrite(Match token) =>
        token.ValueSpan[0] > ' ' ? EscapeOrControl().Replace(token.Value, RewriteLetter) : "";

    private static string RewriteLetter(Match match)
    {
        if (match.ValueSpan is ['\\', not 'u'])
        {
            return match.Value;
        }

        string letter = match.ValueSpan[0] == '\\' ? Regex.Unescape(match.Value) : match.Value;
        return letter switch
        {
            "\"" or "\\" => "\\" + letter,
            // These would move the cursor of a terminal, break the line, or be no valid text.
            [char one] when char.IsControl(one) || char.IsSurrogate(one) || one is '\u2028' or '\u2029' =>
                string.Create(CultureInfo.InvariantCulture, $"\\u{(int)one:X4}"),
            _ => letter,
        };
    }

    [GeneratedRegex(
        """
            (?>(?:"(?>[^"\\]+|\\.)*"|[^" \t\r\n]+)+)|[ \t\r\n]+
            """
    )]
    private static partial Regex TokensOrSpace();

    [GeneratedRegex(@"\\u[dD][89abAB]..\\u[dD][c-fC-F]..|\\u....|\\.|[\u007F-\u009F\u2028\u2029]")]
    private static partial Regex EscapeOrControl();
}
