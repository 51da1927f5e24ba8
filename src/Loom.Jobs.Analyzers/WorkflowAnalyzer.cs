using System.Collections.Immutable;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Jobs.Analyzers.WorkflowApi;

namespace Loom.Jobs.Analyzers;

/// <summary>
/// Finds code in a workflow that compiles and passes a first run, but goes wrong in a replay. It looks only at
/// functions that have a <c>WorkflowContext</c>, so it is silent on plain handlers and all other code.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class WorkflowAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => Rules.All;

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterSemanticModelAction(AnalyzeFile);
    }

    private static void AnalyzeFile(SemanticModelAnalysisContext file)
    {
        SemanticModel model = file.SemanticModel;
        SyntaxNode root = model.SyntaxTree.GetRoot(file.CancellationToken);

        // Binding a file costs far more than scanning its tokens, and few files have a workflow.
        if (!root.DescendantTokens().Any(token => token.Text is "WorkflowContext" or "RunWorkflowAsync"))
        {
            return;
        }

        WorkflowWalker walker = new(model, file.ReportDiagnostic, file.CancellationToken);
        foreach (SyntaxNode node in root.DescendantNodes())
        {
            if (node is MethodDeclarationSyntax or LocalFunctionStatementSyntax or AnonymousFunctionExpressionSyntax)
            {
                IOperation? body = model.GetOperation(node, file.CancellationToken);
                IMethodSymbol? function = (body as IAnonymousFunctionOperation)?.Symbol
                    ?? model.GetDeclaredSymbol(node, file.CancellationToken) as IMethodSymbol;
                walker.VisitFunction(
                    function is not null && body is not null && IsWorkflow(function, body) ? body : null
                );
            }
            else if (IsConstruction(node) && IsInWorkflowClass(node, model))
            {
                walker.VisitConstruction(model.GetOperation(node, file.CancellationToken));
            }
        }
    }

    private static bool IsConstruction(SyntaxNode node) =>
        node
            is ConstructorDeclarationSyntax
                or EqualsValueClauseSyntax
                {
                    Parent: PropertyDeclarationSyntax or { Parent.Parent: FieldDeclarationSyntax }
                };

    private static bool IsInWorkflowClass(SyntaxNode node, SemanticModel model) =>
        node.FirstAncestorOrSelf<TypeDeclarationSyntax>() is { } type
        && model.GetDeclaredSymbol(type) is INamedTypeSymbol owner
        && owner.AllInterfaces.Any(one => NameOf(one) == "Loom.Jobs.IWorkflow");

    /// <summary>
    /// Returns whether a function with a <c>WorkflowContext</c> is code of a workflow. A helper method that gets the
    /// job only for its idempotency key is not, because it belongs to a step.
    /// </summary>
    private static bool IsWorkflow(IMethodSymbol function, IOperation body) =>
        function.Parameters.Any(parameter => IsContext(parameter.Type))
        && (
            body.Descendants().Any(IsDurableCall)
            || ReceiverOf(body)?.TargetMethod.Name == "RunWorkflowAsync"
            || (
                function.Name == "RunAsync"
                && function.ContainingType.AllInterfaces.Any(one => NameOf(one) == "Loom.Jobs.IWorkflow")
            )
        );
}
