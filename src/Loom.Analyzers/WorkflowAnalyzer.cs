using System.Collections.Immutable;
using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Diagnostics;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers;

/// <summary>
/// Finds code in a workflow that compiles and passes a first run, but goes wrong in a replay, a race or a cancel. It
/// looks only at functions that use a <c>WorkflowContext</c>, so it is silent on plain handlers and all other code.
/// </summary>
[DiagnosticAnalyzer(LanguageNames.CSharp)]
public sealed class WorkflowAnalyzer : DiagnosticAnalyzer
{
    public override ImmutableArray<DiagnosticDescriptor> SupportedDiagnostics => Rules.All;

    public override void Initialize(AnalysisContext context)
    {
        context.ConfigureGeneratedCodeAnalysis(GeneratedCodeAnalysisFlags.None);
        context.EnableConcurrentExecution();
        context.RegisterCompilationStartAction(start =>
        {
            if (!start.Compilation.GetTypesByMetadataName(Context).IsEmpty)
            {
                JobHolders holders = new(start.Compilation);
                start.RegisterSemanticModelAction(file => AnalyzeFile(file, holders));
            }
        });
    }

    private static void AnalyzeFile(SemanticModelAnalysisContext file, JobHolders holders)
    {
        SemanticModel model = file.SemanticModel;
        SyntaxNode root = model.SyntaxTree.GetRoot(file.CancellationToken);

        // Binding a file costs far more than scanning its tokens, and few files have a workflow.
        HashSet<string> hints = ["WorkflowContext", "RunWorkflowAsync", .. DurableCalls, .. holders.Names];
        if (!root.DescendantTokens().Any(token => hints.Contains(token.Text)))
        {
            return;
        }

        WorkflowCode code = new(new ProjectSource(model, file.CancellationToken), holders);
        WorkflowWalker walker = new(code, model.SyntaxTree, file.ReportDiagnostic);
        foreach (SyntaxNode node in root.DescendantNodes())
        {
            if (
                node is BaseMethodDeclarationSyntax or LocalFunctionStatementSyntax or AnonymousFunctionExpressionSyntax
                && model.GetOperation(node, file.CancellationToken) is { } function
                && IsWorkflow(function, code)
            )
            {
                walker.VisitFunction(function);
            }
            else if (IsConstruction(node) && IsCreatedInEachReplay(node, model, holders))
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

    private static bool IsCreatedInEachReplay(SyntaxNode node, SemanticModel model, JobHolders holders) =>
        node.FirstAncestorOrSelf<TypeDeclarationSyntax>() is { } type
        && model.GetDeclaredSymbol(type) is INamedTypeSymbol owner
        && (IsWorkflowClass(owner) || holders.Contains(owner));

    /// <summary>
    /// Returns whether a function is code of a workflow. A helper method that gets the job only for its idempotency key
    /// is not, because it belongs to a step.
    /// </summary>
    private static bool IsWorkflow(IOperation function, WorkflowCode code)
    {
        // The walker comes to the other lambdas and local functions from the method around them.
        if (
            function.Method() is not { } method
            || (function.IsFunction() && !method.Parameters.Any(one => code.HoldsJob(one.Type)))
        )
        {
            return false;
        }

        if (WorkflowCode.IsStart(function))
        {
            return true;
        }

        return function.Descendants().Any(one => code.HoldsJob(one.Type))
            && code.Reach(function).Any(one => IsDurableCall(one) || IsJobCall(one, "OnSignal"));
    }
}
