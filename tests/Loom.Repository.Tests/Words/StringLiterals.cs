using System.Text.RegularExpressions;

namespace Loom.Repository.Tests.Words;

/// <summary>A piece of text in a C# file: a string literal, or what stands between the holes of an interpolated one.</summary>
/// <param name="Start">Its place in the file.</param>
/// <param name="Text">The text as it is written there.</param>
/// <param name="Statement">The code of the same statement before it.</param>
internal readonly record struct Literal(int Start, string Text, string Statement);

/// <summary>Finds the string literals of a C# file. It knows as much of the language as that takes.</summary>
internal sealed partial class StringLiterals
{
    private readonly string source;
    private readonly List<Literal> found = [];
    private int at;
    private int statement;

    private StringLiterals(string source) => this.source = source;

    public static IReadOnlyList<Literal> Of(string source)
    {
        StringLiterals reader = new(source);
        reader.ReadCode(isHole: false);
        return reader.found;
    }

    /// <summary>Reads to the end of the file, or to the brace or the colon that ends the code in a hole.</summary>
    private void ReadCode(bool isHole)
    {
        int depth = 0;
        while (at < source.Length)
        {
            char next = source[at];
            if (Skipped().Match(source, at) is { Success: true, Length: > 0 } skipped)
            {
                at += skipped.Length;
            }
            else if (Opening().Match(source, at) is { Success: true } opening)
            {
                ReadString(opening);
            }
            else if (isHole && depth == 0 && next is '}' or ':')
            {
                return;
            }
            else
            {
                depth +=
                    next is '(' or '[' or '{' ? 1
                    : next is ')' or ']' or '}' ? -1
                    : 0;
                at++;
                statement = next == ';' ? at : statement;
            }
        }
    }

    private void ReadString(Match opening)
    {
        string prefix = opening.Groups["prefix"].Value;
        bool isVerbatim = prefix.Contains('@', StringComparison.Ordinal);
        int quotes = isVerbatim ? 1 : opening.Groups["quotes"].Length;
        at += prefix.Length + quotes;
        if (quotes == 2)
        {
            return; // it is empty
        }

        bool isRaw = quotes > 2;
        string escape =
            isRaw ? "\0"
            : isVerbatim ? "\"\""
            : "\\";
        string end = new('"', quotes);
        string hole = new('{', Math.Max(prefix.Count(c => c == '$'), 1));
        bool hasHoles = prefix.Contains('$', StringComparison.Ordinal);
        int start = at;
        while (!IsHere(end) || IsHere(escape))
        {
            bool isBrace = hasHoles && IsHere(hole);
            if (isBrace && !IsHere(hole + "{"))
            {
                Add(start);
                at += hole.Length;
                ReadCode(isHole: true);
                at = source.IndexOf('}', at) + hole.Length; // behind the format, if there is one
                start = at;
            }
            else
            {
                at += IsHere(escape) || (isBrace && !isRaw) ? 2 : 1;
            }
        }

        Add(start);
        at += quotes;
    }

    private void Add(int start) => found.Add(new Literal(start, source[start..at], source[statement..start]));

    private bool IsHere(string text) => string.CompareOrdinal(source, at, text, 0, text.Length) == 0;

    /// <summary>Comments, lines for the preprocessor, and characters, which may be a quotation mark.</summary>
    [GeneratedRegex(
        @"\G(//[^\n]*|/\*.*?\*/|(?<=^[ \t]*)#[^\n]*|'(\\.[^']*|[^\\'])')",
        RegexOptions.Singleline | RegexOptions.Multiline
    )]
    private static partial Regex Skipped();

    [GeneratedRegex(@"\G(?<prefix>[$@]*)(?<quotes>""+)")]
    private static partial Regex Opening();
}
