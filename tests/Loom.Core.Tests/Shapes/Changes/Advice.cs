using System.Text.RegularExpressions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;
using NUnit.Framework;

namespace Loom.Core.Tests.Shapes.Changes;

/// <summary>Edits a source as an error says. It knows nothing of the change, and takes all code from the message.</summary>
internal static class Advice
{
    private const string Member = @"(?<class>\w+)\.(?<member>\w+)";
    private const string Attribute = @"(?<code>\[(property: )?\w+\(.*?\)\])";

    private static readonly (string Sentence, Func<Place, string, TextChange> Edit)[] Edits =
    [
        ($"If it is now {Member}, put {Attribute} on that", PutAttribute),
        ($@"[Pp]ut {Attribute}( from System\.ComponentModel)? on {Member}", PutAttribute),
        ($"Write `(?<code>= .*?)` behind the constructor parameter of {Member}", SetParameterDefault),
        ($"Declare {Member} with `(?<code>.*?)` and without required", Redeclare),
        ($@"Put a \? behind the type of {Member} and give it no initializer", MakeNullable),
    ];

    /// <summary>Returns the source after the one edit that the message asks for.</summary>
    public static string Apply(string message, string source)
    {
        // Each refusal is a line. A second one would ask for a second edit, unless it says that the first is enough.
        if (message.Split('\n').Skip(1).Any(one => !one.Contains("If it is only renamed", StringComparison.Ordinal)))
        {
            throw new AssertionException($"The error asks for several edits: {message}");
        }

        foreach ((string sentence, Func<Place, string, TextChange> edit) in Edits)
        {
            if (Regex.Match(message, sentence) is { Success: true, Groups: var parts })
            {
                TypeDeclarationSyntax type = CSharpSyntaxTree
                    .ParseText(source)
                    .GetRoot()
                    .DescendantNodes()
                    .OfType<TypeDeclarationSyntax>()
                    .Single(one => one.Identifier.Text == parts["class"].Value);
                TextChange change = edit(new(type, parts["member"].Value), parts["code"].Value);
                return SourceText.From(source).WithChanges([.. MarkConstructor(message, type), change]).ToString();
            }
        }

        throw new AssertionException($"The error asks for no edit of one line: {message}");
    }

    private static TextChange[] MarkConstructor(string message, TypeDeclarationSyntax type) =>
        Regex.Match(message, $@"Put (\[method: \w+\]) on {type.Identifier}\b") is { Success: true } found
            ? [new(new(type.SpanStart, 0), $"{found.Groups[1]} ")]
            : [];

    private static TextChange PutAttribute(Place place, string code) =>
        new(new(((SyntaxNode?)place.Property ?? place.Parameter).SpanStart, 0), $"{code} ");

    private static TextChange SetParameterDefault(Place place, string code) =>
        new(TextSpan.FromBounds(place.Parameter.Identifier.Span.End, place.Parameter.Span.End), $" {code}");

    private static TextChange Redeclare(Place place, string code) =>
        new(place.Property!.Span, $"public {place.Property.Type} {place.Name} {code}");

    private static TextChange MakeNullable(Place place, string code) =>
        place.Property is { } property
            ? new(
                property.Span,
                $"{property.Modifiers} {property.Type}? {place.Name} {property.AccessorList}{ArgumentOf(property)}"
            )
            : new(new(place.Parameter.Type!.Span.End, 0), "?");

    /// <summary>Returns the initializer that only takes the parameter of a primary constructor, and so is no default.</summary>
    private static string ArgumentOf(PropertyDeclarationSyntax property) =>
        property.Initializer?.Value is IdentifierNameSyntax parameter ? $" = {parameter};" : "";

    /// <summary>A member of a class. A positional record has only a parameter for it.</summary>
    private sealed record Place(TypeDeclarationSyntax Type, string Name)
    {
        public PropertyDeclarationSyntax? Property =>
            Type.Members.OfType<PropertyDeclarationSyntax>().SingleOrDefault(one => one.Identifier.Text == Name);

        public ParameterSyntax Parameter =>
            Type.DescendantNodes()
                .OfType<ParameterSyntax>()
                .Single(one => one.Identifier.Text.Equals(Name, StringComparison.OrdinalIgnoreCase));
    }
}
