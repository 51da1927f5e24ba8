using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds the catch blocks of a workflow that swallow the cancel of its job, or that never run because they expect the
/// step's own exception.
/// </summary>
internal sealed class CatchRules(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            operation is IPropertyReferenceOperation { Property.Name: "InnerException" } read
            && NameOf(read.Instance?.Type) == "Loom.Jobs.StepFailedException"
        )
        {
            yield return Rules.WrongCatch.At(read, CatchFor("TException"));
        }

        if (
            operation is not ICatchClauseOperation { Parent: ITryOperation attempt } clause
            || !code.MayCallJob(attempt.Body)
        )
        {
            yield break;
        }

        if (SwallowsCancel(clause))
        {
            yield return Rules.SwallowedCancel.At(clause);
        }
        else if (!IsThrownByJob(clause.ExceptionType) && !code.Reach(attempt.Body).Any(MayThrowItself))
        {
            yield return Rules.WrongCatch.At(clause, CatchFor(clause.ExceptionType.Name));
        }
    }

    private static string CatchFor(string exception) =>
        exception == nameof(TaskCanceledException)
            ? "catch (JobCanceledException)"
            : $"catch (StepFailedException e) when (e.IsCausedBy<{exception}>())";

    private bool SwallowsCancel(ICatchClauseOperation clause)
    {
        // A block that calls the job is a matter for the rule on clean-ups.
        if (
            !CancelCatches.IsCatchAll(clause.ExceptionType)
            || CancelCatches.GetsCancel(clause) == CancelCatches.Answer.No
            || code.MayCallJob(clause.Handler)
        )
        {
            return false;
        }

        ISymbol? exception = clause.Locals.FirstOrDefault();
        bool choosesByException = clause
            .Handler.Descendants()
            .OfType<IConditionalOperation>()
            .Select(one => one.Condition)
            .Append(clause.Filter)
            .Any(condition => condition is not null && Mentions(condition, exception));
        ControlFlowAnalysis flow = clause.SemanticModel!.AnalyzeControlFlow(clause.Handler.Syntax);
        bool goesOn = flow.EndPointIsReachable || !flow.ExitPoints.IsEmpty;
        return goesOn && !choosesByException && !code.RunsOnlyIn(clause, FunctionRole.CleanUp);
    }

    private static bool IsThrownByJob(ITypeSymbol type) =>
        CancelCatches.IsCatchAll(type)
        || CancelCatches.IsCancel(type)
        || NameOf(type) is "Loom.Jobs.StepFailedException" or "Loom.Jobs.JobFailedException";

    /// <summary>
    /// Returns whether an operation may throw an exception of its own, as the parsing of a result does.
    /// </summary>
    private bool MayThrowItself(IOperation operation) =>
        operation switch
        {
            IThrowOperation or IArrayElementReferenceOperation or IConversionOperation { IsImplicit: false } => true,
            IPropertyReferenceOperation { Property.IsIndexer: true } => true,
            IBinaryOperation { IsChecked: true } or IBinaryOperation { OperatorKind: BinaryOperatorKind.Divide } =>
                true,
            IObjectCreationOperation { Type.IsRecord: false } => true,
            IInvocationOperation { TargetMethod.ContainingType: var type } call => !IsContext(type)
                && !IsTask(type)
                && NameOf(type) != "System.TimeSpan"
                && (code.Source.CalleeOf(call) is null || code.IsService(call.Instance)),
            _ => false,
        };
}
