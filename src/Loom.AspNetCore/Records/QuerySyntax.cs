namespace Loom.AspNetCore.Records;

internal enum SyntaxKind
{
    /// <summary>A word, such as a member of the record, a value of an enum, or <c>null</c>.</summary>
    Name,

    /// <summary>A text in quotes.</summary>
    Text,
    Number,

    /// <summary>A member of its one child. <c>a["b"]</c> is the same as <c>a.b</c>.</summary>
    Member,

    /// <summary>The element of a list at a position.</summary>
    Item,

    /// <summary>A method of the first child. The others are its arguments.</summary>
    Call,

    /// <summary>A parameter, with its body as the child.</summary>
    Lambda,

    /// <summary>Values in brackets.</summary>
    List,
    Operator,
}

/// <summary>One node of a filter or a sort that a person has written, before its names are looked up.</summary>
/// <param name="Kind">What the node is.</param>
/// <param name="Text">Its name, its operator, or its value without quotes.</param>
/// <param name="Children">The nodes inside it.</param>
internal sealed record QuerySyntax(SyntaxKind Kind, string Text, params QuerySyntax[] Children)
{
    public bool IsNull => this is { Kind: SyntaxKind.Name, Text: "null" };

    /// <summary>Shows the node in an error.</summary>
    public override string ToString() =>
        (Kind, Children) switch
        {
            (SyntaxKind.Text, _) => $"\"{Text}\"",
            (SyntaxKind.Member, [var owner]) => $"{owner}.{Text}",
            (SyntaxKind.Item, [var list]) => $"{list}[{Text}]",
            (SyntaxKind.Call, [var owner, .. var rest]) => $"{owner}.{Text}({string.Join<QuerySyntax>(", ", rest)})",
            (SyntaxKind.Lambda, [var body]) => $"{Text} => {body}",
            (SyntaxKind.List, _) => $"[{string.Join<QuerySyntax>(", ", Children)}]",
            (SyntaxKind.Operator, [var only]) => $"{Text}{only}",
            (SyntaxKind.Operator, [var left, var right]) => $"{left} {Text} {right}",
            _ => Text,
        };
}
