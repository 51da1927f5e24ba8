using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Formatting;
using Microsoft.CodeAnalysis.Text;

namespace Loom.Analyzers.Fixes;

/// <summary>
/// A change of a file's text. Of several fixes with the same title, the first one that compiles is offered.
/// </summary>
internal sealed class Fix(string title)
{
    private readonly List<TextChange> changes = [];

    public string Title => title;

    public Fix Replace(TextSpan span, string text)
    {
        changes.Add(new TextChange(span, text));
        return this;
    }

    public Fix Replace(SyntaxNode node, string text) => Replace(node.Span, text);

    public Fix Insert(int position, string text) => Replace(new TextSpan(position, 0), text);

    /// <summary>Removes a statement with its line, and keeps the comments above it.</summary>
    public Fix Remove(SyntaxNode statement)
    {
        bool hasComment = !string.IsNullOrWhiteSpace(statement.GetLeadingTrivia().ToString());
        return Replace(hasComment ? statement.Span : statement.FullSpan, "");
    }

    public async Task<Document> ApplyAsync(Document document, CancellationToken token)
    {
        SourceText before = await document.GetTextAsync(token).ConfigureAwait(false);
        SourceText after = before.WithChanges(changes.OrderBy(one => one.Span).Select(one => Indent(one, before)));
        int end = changes.Max(one => one.Span.End) + after.Length - before.Length;
        TextSpan changed = TextSpan.FromBounds(changes.Min(one => one.Span.Start), end);
        return await Formatter
            .FormatAsync(document.WithText(after), changed, cancellationToken: token)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Starts new lines like the line of the change, because the formatter does not move the brace of a lambda.
    /// </summary>
    private static TextChange Indent(TextChange change, SourceText file)
    {
        TextLine line = file.Lines.GetLineFromPosition(change.Span.Start);
        string lineEnd = line.EndIncludingLineBreak - line.End == 2 ? "\r\n" : "\n";
        string indentation = string.Concat(line.ToString().TakeWhile(char.IsWhiteSpace));

        // A line that is indented already was copied from the file, and stays as it is.
        return new TextChange(change.Span, Regex.Replace(change.NewText!, @"(?<!\r)\n(?!\s)", lineEnd + indentation));
    }
}
