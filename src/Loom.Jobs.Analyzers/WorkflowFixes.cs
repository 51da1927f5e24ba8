using System.Collections.Immutable;
using System.Composition;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CodeActions;
using Microsoft.CodeAnalysis.CodeFixes;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Text;

namespace Loom.Jobs.Analyzers;

/// <summary>
/// Offers a code fix for a warning of <see cref="WorkflowAnalyzer"/> where there is one obvious replacement, such as
/// <c>job.UtcNow</c> for <c>DateTimeOffset.UtcNow</c>.
/// </summary>
[ExportCodeFixProvider(LanguageNames.CSharp), Shared]
public sealed class WorkflowFixes : CodeFixProvider
{
    public override ImmutableArray<string> FixableDiagnosticIds => [.. Rules.All.Select(rule => rule.Id)];

    /// <summary>
    /// Returns null, so that there is no "fix all". Each new step or id needs a name that the author should review.
    /// </summary>
    public override FixAllProvider? GetFixAllProvider() => null;

    public override async Task RegisterCodeFixesAsync(CodeFixContext context)
    {
        Document document = context.Document;
        SyntaxNode? root = await document.GetSyntaxRootAsync(context.CancellationToken).ConfigureAwait(false);
        SemanticModel? model = await document.GetSemanticModelAsync(context.CancellationToken).ConfigureAwait(false);
        ISymbol? job = model
            ?.LookupSymbols(context.Span.Start)
            .FirstOrDefault(one => one is IParameterSymbol { Type: var type } && WorkflowApi.IsContext(type));
        if (root is null || job is null)
        {
            return;
        }

        SyntaxNode node = root.FindNode(context.Span, getInnermostNodeForTie: true);
        foreach (Diagnostic finding in context.Diagnostics)
        {
            if (SafeForm(finding.Id, node, job.Name, model!) is var (span, text))
            {
                async Task<Document> ApplyAsync(CancellationToken token) =>
                    document.WithText((await document.GetTextAsync(token).ConfigureAwait(false)).Replace(span, text));
                context.RegisterCodeFix(CodeAction.Create($"Use {text}", ApplyAsync, finding.Id), finding);
            }
        }
    }

    /// <summary>Returns the span to replace and its new text, or null if the warning has no fix.</summary>
    private static (TextSpan Span, string Text)? SafeForm(string rule, SyntaxNode node, string job, SemanticModel model)
    {
        if (node is CatchClauseSyntax { Declaration: var declaration } clause)
        {
            return declaration is null
                ? (clause.CatchKeyword.Span, "catch (StepFailedException)")
                : (declaration.Type.Span, "StepFailedException");
        }

        ISymbol? member = model.GetSymbolInfo(node).Symbol;
        ExpressionSyntax? receiver = (
            (node as InvocationExpressionSyntax)?.Expression as MemberAccessExpressionSyntax
            ?? node as MemberAccessExpressionSyntax
        )?.Expression;
        if (rule == Rules.Logging.Id)
        {
            return receiver is null ? null : (receiver.Span, $"{job}.Logger");
        }

        bool isAsync = model.GetEnclosingSymbol(node.SpanStart) is IMethodSymbol { IsAsync: true };
        string name = NameFor(node, member);
        string? text = (member?.ContainingType?.Name, member?.Name) switch
        {
            ("DateTime", "UtcNow") => $"{job}.UtcNow.UtcDateTime",
            ("DateTimeOffset", "UtcNow") or ("TimeProvider", "GetUtcNow") => $"{job}.UtcNow",
            ("Guid", "NewGuid") => $"{job}.NewGuid({name})",
            ("Task", "Delay") when member is IMethodSymbol { Parameters: var all } && all[0].Type.Name == "TimeSpan" =>
                $"{job}.DelayAsync({name}, {((InvocationExpressionSyntax)node).ArgumentList.Arguments[0]})",
            ("Task", "Result") when isAsync => $"(await {receiver})",
            ("Task", "Wait") when isAsync => $"await {receiver}",
            _ when rule == Rules.Effect.Id && node.Parent is AwaitExpressionSyntax =>
                $"{job}.StepAsync({name}, _ => {node})",
            _ => null,
        };
        return text is null ? null : (node.Span, text);
    }

    /// <summary>
    /// Returns a quoted name for a new step or id that the file does not contain yet. It is the name of the variable or
    /// the method, with a number if that is taken.
    /// </summary>
    private static string NameFor(SyntaxNode node, ISymbol? member)
    {
        string stem = node.FirstAncestorOrSelf<VariableDeclaratorSyntax>()?.Identifier.Text
            ?? member?.Name.Replace("Async", "")
            ?? "step";
        string file = node.SyntaxTree.ToString();
        return Enumerable
            .Range(1, int.MaxValue)
            .Select(number => number == 1 ? $"\"{stem}\"" : $"\"{stem}-{number}\"")
            .First(one => !file.Contains(one));
    }
}
