using Loom.Analyzers.Checks;
using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers;

/// <summary>
/// Visits the code of one file that a replay runs, and shows each operation to each check. That code is a workflow and
/// the functions that it calls, without the functions of its steps.
/// </summary>
internal sealed class WorkflowWalker(WorkflowCode code, SyntaxTree file, Action<Diagnostic> report)
{
    private readonly HashSet<IOperation> visited = [];
    private readonly HashSet<(string Rule, Location Place)> reported = [];
    private readonly StepOnlyCalls members = new(code);
    private readonly Func<IOperation, IEnumerable<Diagnostic>>[] checks =
    [
        new TaskRules(code).Check,
        new DiscardedTasks(code).Check,
        new SkippedAwaits(code).Check,
        new CatchRules(code).Check,
        new CleanUps(code).Check,
        new SkippedUndos(code).Check,
        new HeldResources(code).Check,
        new StepVariables(code).Check,
        new CapturedVariables(code).Check,
        new ServiceValues(code).Check,
        new NumberedSteps(code).Check,
        new RepeatedNames(code).Check,
        new SharedSignals(code).Check,
        new MisplacedCalls(code).Check,
        new LostSignals(code).Check,
        new SkippedCleanUps(code).Check,
        new StepInputs(code).Check,
        new EarlyReads(code).Check,
        new WaitConditions(code).Check,
    ];

    public void VisitFunction(IOperation function)
    {
        foreach (IOperation operation in code.Reach(function, IsLeftOut))
        {
            visited.Add(operation);
            Report(members.Check(operation));
            Report(checks.SelectMany(check => check(operation)));
        }
    }

    /// <summary>
    /// Checks a constructor or an initializer of a workflow's class for times and random values. Each replay creates a
    /// new object, so its fields would get other values.
    /// </summary>
    public void VisitConstruction(IOperation? construction)
    {
        IEnumerable<Diagnostic> findings = construction?.PartsInFunction().SelectMany(members.Check) ?? [];
        Report(findings.Where(one => one.Id == Rules.Time.Id || one.Id == Rules.Random.Id));
    }

    private bool IsLeftOut(IOperation operation) =>
        visited.Contains(operation)
        || operation.Syntax.SyntaxTree != file
        || operation is INameOfOperation
        || (operation is IAnonymousFunctionOperation or IMethodReferenceOperation && MayBeStepCode(operation));

    /// <summary>
    /// Returns whether a function is stored or passed on, and may end up in a step where the analyzer cannot see it.
    /// </summary>
    private bool MayBeStepCode(IOperation function)
    {
        IParameterSymbol? parameter = function.AsArgument()?.Parameter?.OriginalDefinition;
        bool isCalledByDotNet = IsOfDotNet(parameter?.ContainingType) && parameter!.Type.TypeKind == TypeKind.Delegate;
        return !isCalledByDotNet && code.RoleOf(function) == FunctionRole.None && !code.CallsJob(function);
    }

    private void Report(IEnumerable<Diagnostic> findings)
    {
        foreach (Diagnostic finding in findings.Where(one => reported.Add((one.Id, one.Location))))
        {
            report(finding);
        }
    }
}
