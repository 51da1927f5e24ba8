using System.Diagnostics.CodeAnalysis;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp.Syntax;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Jobs.Analyzers.WorkflowApi;

namespace Loom.Jobs.Analyzers;

/// <summary>
/// Visits the code that a replay runs, and reports what breaks a rule. That code is a workflow and the functions of the
/// same file that it calls. The functions of steps may do anything, except set a variable of the workflow.
/// </summary>
internal sealed class WorkflowWalker(SemanticModel model, Action<Diagnostic> report, CancellationToken token)
    : OperationWalker
{
    private readonly HashSet<SyntaxNode> visited = [];
    private readonly HashSet<SyntaxNode?> numberedFunctions = [];

    /// <summary>
    /// Checks a constructor or an initializer of a workflow's class for times and random values. Each replay creates a
    /// new object, so its fields would get other values.
    /// </summary>
    public void VisitConstruction(IOperation? code)
    {
        foreach (IOperation part in code?.DescendantsAndSelf() ?? [])
        {
            bool isDeferred = part.Syntax.FirstAncestorOrSelf<AnonymousFunctionExpressionSyntax>() is not null;
            if (!isDeferred && MemberRules.OfValue(part) is { } rule)
            {
                report(Diagnostic.Create(rule, part.Syntax.GetLocation(), part.Syntax.ToString()));
            }
        }
    }

    public override void Visit(IOperation? operation)
    {
        if (
            operation is not null
            && NumberedSteps.MayChange(operation)
            && NumberedSteps.AreAround(operation)
            && numberedFunctions.Add(operation.Syntax.FirstAncestorOrSelf<MemberDeclarationSyntax>())
        )
        {
            report(Diagnostic.Create(Rules.NumberedSteps, operation.Syntax.GetLocation(), operation.Syntax.ToString()));
        }

        base.Visit(operation);
    }

    public void VisitFunction(IOperation? function)
    {
        if (function is not null && visited.Add(function.Syntax))
        {
            DefaultVisit(function);
        }
    }

    // A local function is visited only where it is called, because a step may be its only caller.
    public override void VisitLocalFunction(ILocalFunctionOperation operation) { }

    public override void VisitAnonymousFunction(IAnonymousFunctionOperation operation) =>
        VisitArgument(operation, operation);

    public override void VisitMethodReference(IMethodReferenceOperation operation) =>
        VisitArgument(operation, BodyOf(operation.Method));

    public override void VisitInvocation(IInvocationOperation operation)
    {
        if (BodyOf(operation.TargetMethod) is { } body && operation.Instance is null or IInstanceReferenceOperation)
        {
            VisitFunction(body);
        }
        else
        {
            DiagnosticDescriptor? rule = MemberRules.OfCall(operation) ?? OfHelper(operation.TargetMethod);
            Report(rule, operation, operation.TargetMethod);
        }

        base.VisitInvocation(operation);
    }

    public override void VisitPropertyReference(IPropertyReferenceOperation operation)
    {
        Report(MemberRules.OfProperty(operation), operation, operation.Property);
        Report(CatchRules.Check(operation));
        base.VisitPropertyReference(operation);
    }

    public override void VisitUsing(IUsingOperation operation)
    {
        ReportLeak(operation.Resources, MayCallJob(operation.Body));
        base.VisitUsing(operation);
    }

    public override void VisitUsingDeclaration(IUsingDeclarationOperation operation)
    {
        IEnumerable<IOperation> scope = operation.Parent!.ChildOperations.SkipWhile(one => one != operation).Skip(1);
        ReportLeak(operation.DeclarationGroup, scope.Any(MayCallJob));
        base.VisitUsingDeclaration(operation);
    }

    public override void VisitCatchClause(ICatchClauseOperation operation)
    {
        Report(CatchRules.Check(operation));
        base.VisitCatchClause(operation);
    }

    /// <summary>
    /// Checks a lambda or a method group that a workflow passes as an argument. One that is passed to a step is that
    /// step's code. Any other counts as the workflow's own code if it calls a step, a wait or a child, or if .NET calls
    /// it, as LINQ does.
    /// </summary>
    private void VisitArgument(IOperation argument, IOperation? body)
    {
        IMethodSymbol? receiver = ReceiverOf(argument)?.TargetMethod;
        if (body is null)
        {
            return;
        }

        if (IsContext(receiver?.ContainingType))
        {
            ReportVariables(receiver!.Name == "StepAsync" ? body : null);
        }
        else if (
            NameOf(receiver?.ContainingType).StartsWith("System.", StringComparison.Ordinal)
            || body.Descendants().Any(IsDurableCall)
        )
        {
            VisitFunction(body);
        }
    }

    private void ReportVariables(IOperation? step)
    {
        if (step is null)
        {
            return;
        }

        // A step may also set a field in a method of the workflow's class.
        IEnumerable<IOperation> methods = step.Descendants()
            .OfType<IInvocationOperation>()
            .Where(call => call.Instance is IInstanceReferenceOperation)
            .Select(call => BodyOf(call.TargetMethod))
            .OfType<IOperation>();
        foreach ((IOperation write, ISymbol variable) in methods.Prepend(step).SelectMany(StepVariables.SetBy))
        {
            if (visited.Add(write.Syntax))
            {
                report(Diagnostic.Create(Rules.StepSetsVariable, write.Syntax.GetLocation(), variable.Name));
            }
        }
    }

    /// <summary>
    /// Returns the rule that a static helper method in another file of the project breaks by reading the clock or
    /// making a random value. It returns null if there is none.
    /// </summary>
    [SuppressMessage(
        "MicrosoftCodeAnalysisPerformance",
        "RS1030",
        Justification = "Only the helpers that a workflow calls are bound."
    )]
    private DiagnosticDescriptor? OfHelper(IMethodSymbol method)
    {
        if (
            !method.IsStatic
            || method.Parameters.Any(one => IsContext(one.Type))
            || method.OriginalDefinition.DeclaringSyntaxReferences.FirstOrDefault() is not { } declared
            || !model.Compilation.ContainsSyntaxTree(declared.SyntaxTree)
        )
        {
            return null;
        }

        IOperation? body = model
            .Compilation.GetSemanticModel(declared.SyntaxTree)
            .GetOperation(declared.GetSyntax(token), token);
        return body?.Descendants().Select(MemberRules.OfValue).FirstOrDefault(rule => rule is not null);
    }

    private void Report(Diagnostic? finding)
    {
        if (finding is not null)
        {
            report(finding);
        }
    }

    /// <summary>
    /// Reports a <c>using</c> that spans a call of the job, because it is never disposed of if the job is suspended. A
    /// log scope, a span, and a semaphore or memory stream of the workflow itself are exempt, because they hold nothing
    /// that another job needs.
    /// </summary>
    private void ReportLeak(IOperation resource, bool spansCall)
    {
        bool isHarmless = resource
            .DescendantsAndSelf()
            .Any(one =>
                one is IInvocationOperation { TargetMethod.Name: "BeginScope" or "StartActivity" }
                || (
                    one is IObjectCreationOperation
                    && NameOf(one.Type) is "System.Threading.SemaphoreSlim" or "System.IO.MemoryStream"
                )
            );
        if (spansCall && !isHarmless)
        {
            report(Diagnostic.Create(Rules.Leak, resource.Syntax.GetLocation(), "What this using holds"));
        }
    }

    private void Report(DiagnosticDescriptor? rule, IOperation operation, ISymbol member)
    {
        if (rule is not null)
        {
            report(
                Diagnostic.Create(rule, operation.Syntax.GetLocation(), $"{member.ContainingType?.Name}.{member.Name}")
            );
        }
    }

    /// <summary>Returns the body of a method, or null if it has no code in this file.</summary>
    private IOperation? BodyOf(IMethodSymbol method) =>
        method.OriginalDefinition.DeclaringSyntaxReferences.FirstOrDefault(one => one.SyntaxTree == model.SyntaxTree)
            is { } declared
        && declared.GetSyntax(token) is (MethodDeclarationSyntax or LocalFunctionStatementSyntax) and var syntax
            ? model.GetOperation(syntax, token)
            : null;
}
