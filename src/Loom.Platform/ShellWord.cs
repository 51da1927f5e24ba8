using System.Globalization;
using System.Text;

namespace Loom.Platform;

/// <summary>
/// Quotes a name for a command that a message advises. Another user may have chosen that name, and an operator will
/// paste the command into a shell.
/// </summary>
internal static class ShellWord
{
    /// <summary>Returns a word that a shell reads as exactly this text. It has quotes only if it needs them.</summary>
    public static string Of(string text)
    {
        if (text.Length > 0 && text.All(IsPlain))
        {
            return text;
        }

        if (!text.Any(char.IsControl))
        {
            return $"'{text.Replace("'", @"'\''", StringComparison.Ordinal)}'";
        }

        // Only $'…' can spell a control character. With all else escaped too, it is harmless in a shell that lacks it.
        StringBuilder word = new("$'");
        foreach (byte one in Encoding.UTF8.GetBytes(text))
        {
            if (IsPlain((char)one))
            {
                word.Append((char)one);
            }
            else
            {
                word.Append(CultureInfo.InvariantCulture, $"\\x{one:x2}");
            }
        }

        return word.Append('\'').ToString();
    }

    private static bool IsPlain(char one) =>
        char.IsAsciiLetterOrDigit(one) || one is '/' or '.' or '_' or '-' or ':' or ',';
}
