using System.Text.RegularExpressions;
using Loom.Core.Model;

namespace Loom.EntityFrameworkCore.Tables;

/// <summary>Turns the SQL of <c>HasFilter</c> into a term, with which the store decides which rows an index has.</summary>
/// <remarks>
/// <code>
/// filter = part { (AND | OR) part }
/// part   = NOT part | ( filter ) | column | column IS [NOT] (NULL | TRUE | FALSE)
///        | column (= | &lt;&gt; | != | &lt; | &lt;= | &gt; | &gt;=) literal | column [NOT] IN ( literal, ... )
/// </code>
/// </remarks>
internal sealed partial class IndexFilter
{
    private const int MaxTokens = 200;

    private readonly TableColumn[] columns;
    private readonly Queue<string> tokens;

    private IndexFilter(string sql, TableColumn[] columns)
    {
        this.columns = columns;
        tokens = new(Token().Matches(sql).Select(match => match.Groups[1].Value));
    }

    /// <summary>Returns the condition for a unique index, or null if it leaves out only nulls, which never collide.</summary>
    /// <param name="sql">The filter.</param>
    /// <param name="columns">The columns of the table.</param>
    /// <param name="indexed">The columns of the index.</param>
    /// <exception cref="FormatException">Loom cannot compute the filter.</exception>
    public static Term? Parse(string sql, TableColumn[] columns, TableColumn[] indexed)
    {
        IndexFilter parser = new(sql, columns);
        if (parser.tokens.Count == 0)
        {
            return null;
        }

        Term filter =
            parser.tokens.Count <= MaxTokens ? parser.ReadOr().IsTrue : throw new FormatException("it is too long");
        if (parser.tokens.TryPeek(out string? rest))
        {
            throw Unexpected(rest);
        }

        return SkipsOnlyNulls(filter) ? null : filter;

        bool SkipsOnlyNulls(Term term) =>
            term.Kind == TermKind.And
                ? Array.TrueForAll(term.Operands, SkipsOnlyNulls)
                : Array.Exists(indexed, column => term.Equals(Not(IsNull(column))));
    }

    private static Term Not(Term term) => new(TermKind.Not, term);

    private static Term IsNull(TableColumn column) =>
        new(TermKind.In, column.IsJson ? column.Member : column.Term) { Values = [Scalar.Null] };

    private static FormatException Unexpected(string token) => new($"it has {token} where Loom expects something else");

    /// <summary>A comparison with null is neither true nor false.</summary>
    private static Truth Known(TableColumn column, Term holds) =>
        new(new(TermKind.And, Not(IsNull(column)), holds), new(TermKind.And, Not(IsNull(column)), Not(holds)));

    private static Term Is(TableColumn column, params Scalar[] values) =>
        new(TermKind.In, column.Term) { Values = values };

    // A cast of PostgreSQL behind a token is skipped.
    [GeneratedRegex(
        """(N?'(?:[^']|'')*'|"[^"]*"|\[[^\]]*\]|`[^`]*`|-?\d+(?:\.\d+)?|\w+|<>|!=|<=|>=|\S)(?:::\w+(?: varying)?)?"""
    )]
    private static partial Regex Token();

    private Truth ReadOr()
    {
        Truth left = ReadAnd();
        while (Takes("OR"))
        {
            left = left.Negated().And(ReadAnd().Negated()).Negated();
        }

        return left;
    }

    private Truth ReadAnd()
    {
        Truth left = ReadPart();
        while (Takes("AND"))
        {
            left = left.And(ReadPart());
        }

        return left;
    }

    private Truth ReadPart()
    {
        if (Takes("NOT"))
        {
            return ReadPart().Negated();
        }

        if (Takes("("))
        {
            Truth inner = ReadOr();
            Expect(")");
            return inner;
        }

        string name = Next().Trim('"', '[', ']', '`');
        TableColumn column = Array.Find(columns, one => one.Name == name)
            ?? Array.Find(columns, one => one.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
            ?? throw new FormatException($"{name} is no column of the table");
        return Takes("IS") ? ReadIs(column) : ReadComparison(column);
    }

    private Truth ReadIs(TableColumn column)
    {
        bool isNegated = Takes("NOT");
        Term holds = Takes("NULL") ? IsNull(column) : Is(column, ReadLiteral(column));
        Truth truth = new(holds, Not(holds));
        return isNegated ? truth.Negated() : truth;
    }

    private Truth ReadComparison(TableColumn column)
    {
        if (Takes("NOT"))
        {
            Expect("IN");
            return ReadList(column).Negated();
        }

        if (Takes("IN"))
        {
            return ReadList(column);
        }

        if (!tokens.TryPeek(out string? op) || op is not ("=" or "<>" or "!=" or "<" or "<=" or ">" or ">="))
        {
            return column.Type == typeof(bool)
                ? Known(column, Is(column, Scalar.Of(true)))
                : throw Unexpected(op ?? "its end");
        }

        _ = Next();
        Scalar value = ReadLiteral(column);
        Truth truth = Known(
            column,
            op switch
            {
                "<" or ">=" => new(TermKind.Less, column.Term, Term.Of(value)),
                "<=" or ">" => new(TermKind.LessOrEqual, column.Term, Term.Of(value)),
                _ => Is(column, value),
            }
        );
        return op is "=" or "<" or "<=" ? truth : truth.Negated();
    }

    private Truth ReadList(TableColumn column)
    {
        Expect("(");
        List<Scalar> values = [ReadLiteral(column)];
        while (Takes(","))
        {
            values.Add(ReadLiteral(column));
        }

        Expect(")");
        return Known(column, Is(column, [.. values]));
    }

    private Scalar ReadLiteral(TableColumn column)
    {
        // SQL Server writes a number in parentheses.
        bool isWrapped = Takes("(");
        string token = Next();
        if (isWrapped)
        {
            Expect(")");
        }

        object? value = column.IsJson ? null : ColumnDefault.Literal(token, column.Type);
        return StoredJson.ScalarOf(
            value ?? throw new FormatException($"{token} is no value of the column {column.Name}")
        );
    }

    private string Next() =>
        tokens.TryDequeue(out string? token) ? token : throw new FormatException("it ends too early");

    private bool Takes(string word) =>
        tokens.TryPeek(out string? token)
        && token.Equals(word, StringComparison.OrdinalIgnoreCase)
        && tokens.TryDequeue(out _);

    private void Expect(string word)
    {
        if (!Takes(word))
        {
            throw Unexpected(Next());
        }
    }

    /// <summary>A condition in SQL's logic of three values, as the two terms that say when it is true and when it is false.</summary>
    private readonly record struct Truth(Term IsTrue, Term IsFalse)
    {
        public Truth Negated() => new(IsFalse, IsTrue);

        public Truth And(Truth other) =>
            new(new(TermKind.And, IsTrue, other.IsTrue), new(TermKind.Or, IsFalse, other.IsFalse));
    }
}
