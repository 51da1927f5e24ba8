using Loom.Core.Runtime;
using Loom.EntityFrameworkCore.Model;

namespace Loom.EntityFrameworkCore.Execution;

/// <summary>The functions of text that .NET lacks, or that could take any amount of memory.</summary>
internal static class Texts
{
    /// <summary>The max length of a text that a query computes. No meter counts it until an operator keeps it.</summary>
    private static readonly long MaxChars = Math.Min(16 << 20, QueryMemory.OfProcess.MaxBytes / 32);

    public static void RequireLength(long chars)
    {
        if (chars > MaxChars)
        {
            throw new LoomDbException(
                LoomSqlStates.OutOfMemory,
                $"The statement would compute a text of more than {MaxChars} characters. Nothing was applied. Build that text after AsEnumerable()."
            );
        }
    }

    public static string Concat(string left, string right)
    {
        RequireLength((long)left.Length + right.Length);
        return left + right;
    }

    public static string Replace(string text, string old, string next)
    {
        if (old.Length == 0)
        {
            return text;
        }

        RequireLength(text.Length + ((long)text.AsSpan().Count(old) * (next.Length - old.Length)));
        return text.Replace(old, next, StringComparison.Ordinal);
    }

    /// <summary>Returns a part of a text. As in SQL, it ends early if the text does.</summary>
    public static string Substring(string text, long start, long length)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(length);
        int from = (int)Math.Clamp(start, 0, text.Length);
        return text[from..(int)Math.Clamp(start + length, from, text.Length)];
    }

    /// <summary>Returns whether a text matches a pattern of LIKE, in which % stands for any text and _ for one character.</summary>
    public static bool Like(
        ReadOnlySpan<char> text,
        ReadOnlySpan<char> pattern,
        char? escape,
        bool ignoresCase,
        QueryMeter meter
    )
    {
        if (pattern is ['%', .. var middle, '%'] && !middle.ContainsAny('%', '_', escape ?? '%') && escape != '%')
        {
            return text.Contains(middle, ignoresCase ? StringComparison.OrdinalIgnoreCase : StringComparison.Ordinal);
        }

        int at = 0;
        int next = 0;

        // After a mismatch, the last % takes one more character, and the pattern goes on behind that %.
        int behindStar = -1;
        int starEnd = 0;
        while (at < text.Length)
        {
            bool isEscaped = next + 1 < pattern.Length && pattern[next] == escape;
            char? wanted = next < pattern.Length ? pattern[isEscaped ? next + 1 : next] : null;
            if (wanted == '%' && !isEscaped)
            {
                behindStar = ++next;
                starEnd = at;
            }
            else if (wanted == '_' && !isEscaped)
            {
                at += at + 1 < text.Length && char.IsSurrogatePair(text[at], text[at + 1]) ? 2 : 1;
                next++;
            }
            else if (
                wanted is { } letter
                && (
                    letter == text[at]
                    || (ignoresCase && char.ToUpperInvariant(letter) == char.ToUpperInvariant(text[at]))
                )
            )
            {
                at++;
                next += isEscaped ? 2 : 1;
            }
            else if (behindStar >= 0)
            {
                meter.Tick((at - starEnd) >> 6);
                next = behindStar;
                at = ++starEnd;
            }
            else
            {
                return false;
            }
        }

        return !pattern[next..].ContainsAnyExcept('%');
    }
}
