using Loom.Analyzers.Code;
using Loom.Analyzers.Transactions;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using Microsoft.CodeAnalysis.Text;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Fixes;

/// <summary>Fixes the function of an update, and turns the put of a copy into an update.</summary>
internal static class UpdateFixes
{
    public static IEnumerable<Fix> ReturnRecord(FixSite site)
    {
        const string Title = "Make the assignment, and return the record";
        SyntaxNode assignment = site.Operation.Syntax;
        if (site.Operation.Function().Method()?.Parameters.LastOrDefault() is not { } record)
        {
            yield break;
        }

        string body = $"{{\n{assignment};\nreturn {record.Name};\n}}";
        switch (assignment.Parent)
        {
            case LambdaExpressionSyntax:
                yield return new Fix(Title).Replace(assignment, "\n" + body);
                break;
            case ReturnStatementSyntax statement:
                yield return new Fix(Title).Replace(
                    statement,
                    statement.Parent is BlockSyntax ? $"{assignment};\nreturn {record.Name};" : body
                );
                break;
            case ArrowExpressionClauseSyntax { Parent: { } method } arrow:
                yield return new Fix(Title).Replace(TextSpan.FromBounds(arrow.SpanStart, method.Span.End), "\n" + body);
                break;
        }
    }

    /// <summary>Replaces the put of <c>item with { … }</c> by an update that makes the same copy from the current record.</summary>
    public static IEnumerable<Fix> ReplacePut(FixSite site)
    {
        if (
            site.Operation
                is not IInvocationOperation
                {
                    Syntax: InvocationExpressionSyntax { Expression: MemberAccessExpressionSyntax name } syntax
                } put
            || !StoreApi.IsPut(put)
            || put.Arguments.Any(one =>
                one is { ArgumentKind: ArgumentKind.Explicit, Parameter.Name: "lease" or "timeToLive" }
            )
            || put.Argument("value") is not { } value
            || OriginOf(value) is not IWithOperation copy
            || copy.Operand.Unwrapped() is not ILocalReferenceOperation old
            || UsesOldValue(copy, old.Local)
            || (
                value != copy
                && (FixSite.DeclarationOf(value) is null || site.Code.Source.UsesOf(SymbolOf(value)!).Count > 1)
            )
        )
        {
            yield break;
        }

        string current = site.NewVariable("current");
        SyntaxNode renamed = copy.Syntax.ReplaceNodes(
            copy.Descendants().Where(one => AreSame(SymbolOf(one), old.Local)).Select(one => one.Syntax),
            (_, use) => SyntaxFactory.IdentifierName(current).WithTriviaFrom(use)
        );
        string fallback = (OriginOf(old) as ICoalesceOperation)?.WhenNull.Syntax.ToString()
            ?? TransactionFixes.ThrowIfDeleted;
        string[] functions =
        [
            $"{current} =>\n{{\n{current} = {current} ?? {fallback};\nreturn {renamed};\n}}",
            $"{current} => {renamed}",
        ];

        // The commit waits for an update, so a function that is not async may discard its task.
        bool isSynchronous = put.TargetMethod.ReturnsVoid && syntax.Parent is ExpressionStatementSyntax;
        string prefix =
            !isSynchronous ? ""
            : put.Function().Method()?.IsAsync == true ? "await "
            : "_ = ";
        string typeArgument = StoreApi.MapOf(put) is null ? $"<{site.TextOf(copy.Type!)}>" : "";
        ArgumentSyntax argument = syntax.ArgumentList.Arguments.First(one => one.Span.Contains(value.Syntax.Span));
        foreach (string function in functions)
        {
            Fix fix = new Fix("Use UpdateAsync")
                .Replace(name, $"{prefix}{name.Expression}.UpdateAsync{typeArgument}")
                .Replace(argument, function);
            yield return value == copy ? fix : fix.Remove(FixSite.DeclarationOf(value)!);
        }
    }

    /// <summary>Returns whether a copy uses a variable that was computed from the old record, and would stay stale.</summary>
    private static bool UsesOldValue(IWithOperation copy, ILocalSymbol old) =>
        copy
            .Initializer.Descendants()
            .OfType<ILocalReferenceOperation>()
            .Any(use => OriginOf(use) is { } origin && !AreSame(use.Local, old) && Mentions(origin, old));
}
