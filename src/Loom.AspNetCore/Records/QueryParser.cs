using System.Text.Json;
using System.Text.RegularExpressions;

namespace Loom.AspNetCore.Records;

/// <summary>Parses the filters and sorts of <c>loom map find</c> and the dashboard, which are a small part of C#.</summary>
internal sealed partial class QueryParser
{
    /// <summary>The max number of words, values and signs. It also bounds the recursion of all code that walks the result.</summary>
    private const int MaxTokens = 500;

    private const string Example = "write it as in C#, such as: City == \"Oslo\" && Age >= 18";

    // The operators, from those that bind least.
    private static readonly string[][] Levels =
    [
        ["||"],
        ["&&"],
        ["==", "!="],
        ["<", "<=", ">", ">=", "in"],
        ["+", "-"],
        ["*", "/", "%"],
    ];

    private readonly Match[] tokens;
    private int position;

    private QueryParser(string text)
    {
        tokens = [.. Token().Matches(text).Take(MaxTokens + 1)];
        if (tokens.Length > MaxTokens)
        {
            throw new QueryTextException($"the text has more than {MaxTokens} words and signs", "use several queries");
        }
    }

    private string Next => position < tokens.Length ? tokens[position].Value : "";

    /// <exception cref="QueryTextException">The text is malformed.</exception>
    public static QuerySyntax ParseFilter(string text)
    {
        QueryParser parser = new(text);
        QuerySyntax filter = parser.ReadExpression();
        parser.Require("");
        return filter;
    }

    /// <summary>Parses a sort such as <c>PlacedAt desc, Customer</c>.</summary>
    /// <exception cref="QueryTextException">The text is malformed.</exception>
    public static List<(QuerySyntax Key, bool IsDescending)> ParseOrder(string text)
    {
        QueryParser parser = new(text);
        List<(QuerySyntax, bool)> keys = [];
        do
        {
            QuerySyntax key = parser.ReadExpression();
            keys.Add((key, !parser.TryTake("asc") && parser.TryTake("desc")));
        } while (parser.TryTake(","));

        parser.Require("");
        return keys;
    }

    /// <summary>Matches a text in double or single quotes, a number, a word, an operator, or any other character.</summary>
    [GeneratedRegex(
        """
            "(?>[^"\\]+|\\.)*"|'(?>[^']*)'|[0-9]+(?:\.[0-9]+)?(?:[eE][-+]?[0-9]+)?[mdfL]?|\w+|&&|\|\||=>|[=!<>]=|\S
            """
    )]
    private static partial Regex Token();

    private static bool IsWord(string token) => token is [var first, ..] && (char.IsLetter(first) || first == '_');

    private static bool IsNumber(string token) => token is [>= '0' and <= '9', ..];

    private static bool IsText(string token) => token is ['"' or '\'', _, ..];

    private static string Unquoted(string token)
    {
        try
        {
            return token[0] == '\'' ? token[1..^1] : JsonElement.Parse(token).GetString()!;
        }
        catch (Exception broken) when (broken is JsonException or InvalidOperationException or ArgumentException)
        {
            throw new QueryTextException($"the text {token} has a broken escape", "write \\\\ for a backslash");
        }
    }

    private QuerySyntax ReadExpression(int level = 0)
    {
        if (level == Levels.Length)
        {
            return TryTake("!") ? new(SyntaxKind.Operator, "!", ReadExpression(level)) : ReadMembersOf(ReadValue());
        }

        QuerySyntax left = ReadExpression(level + 1);
        while (Levels[level].Contains(Next))
        {
            string sign = Take();
            left = new(SyntaxKind.Operator, sign, left, ReadExpression(level + 1));
        }

        return left;
    }

    private QuerySyntax ReadValue()
    {
        if (TryTake("("))
        {
            QuerySyntax inner = ReadExpression();
            Require(")");
            return inner;
        }

        if (TryTake("["))
        {
            return new(SyntaxKind.List, "", ReadList("]"));
        }

        if (IsWord(Next))
        {
            string word = Take();
            return TryTake("=>") ? new(SyntaxKind.Lambda, word, ReadExpression()) : new(SyntaxKind.Name, word);
        }

        if (IsText(Next))
        {
            return new(SyntaxKind.Text, Unquoted(Take()));
        }

        string sign = TryTake("-") ? "-" : "";
        return new(SyntaxKind.Number, sign + Take(IsNumber).TrimEnd('m', 'd', 'f', 'L'));
    }

    private QuerySyntax ReadMembersOf(QuerySyntax owner)
    {
        while (Next is "." or "[")
        {
            if (Take() == ".")
            {
                string name = Take(IsWord);
                owner = TryTake("(")
                    ? new(SyntaxKind.Call, name, [owner, .. ReadList(")")])
                    : new(SyntaxKind.Member, name, owner);
            }
            else
            {
                owner = IsText(Next)
                    ? new(SyntaxKind.Member, Unquoted(Take()), owner)
                    : new(SyntaxKind.Item, Take(IsNumber), owner);
                Require("]");
            }
        }

        return owner;
    }

    private QuerySyntax[] ReadList(string end)
    {
        List<QuerySyntax> items = [];
        while (!TryTake(end))
        {
            if (items.Count > 0)
            {
                Require(",");
            }

            items.Add(ReadExpression());
        }

        return [.. items];
    }

    private string Take() => tokens[position++].Value;

    private string Take(Func<string, bool> fits) => fits(Next) ? Take() : throw Unexpected();

    private bool TryTake(string token)
    {
        bool isNext = Next == token;
        position += isNext ? 1 : 0;
        return isNext;
    }

    /// <summary>Takes a token. The empty one stands for the end of the text.</summary>
    private void Require(string token)
    {
        if (!TryTake(token))
        {
            throw Unexpected();
        }
    }

    private QueryTextException Unexpected() =>
        Next switch
        {
            "" => new("the text ends too early", Example),
            "\"" or "'" => new("a closing quote is missing", Example),
            "=" => new("a single = compares nothing", "write =="),
            _ => new($"{Next} is not expected at character {tokens[position].Index + 1}", Example),
        };
}
