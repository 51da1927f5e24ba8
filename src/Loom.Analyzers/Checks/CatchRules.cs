using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds the catch blocks of a workflow that swallow the cancel of its job, that take steps after a bug, or that never
/// run because they expect the step's own exception.
/// </summary>
internal sealed class CatchRules(WorkflowCode code)
{
    /// <summary>
    /// The exceptions with which a job fails or is cancelled. Any other one is a bug, which parks the job.
    /// </summary>
    public const string FailureOrCancel = "JobFailedException or JobCanceledException";

    public const string BugAdvice =
        "a bug in the workflow, so its steps could refund an order that has shipped. Write catch (Exception e) when (e is "
        + FailureOrCancel
        + "), so that a bug only parks the job.";

    private const string CancelAdvice =
        "the cancel of the job, and then goes on. Catch StepFailedException, or end the block with throw.";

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
            yield return Rules.SwallowedCancel.At(clause, CancelAdvice);
        }
        else if (TakesStepsAfterBug(clause))
        {
            yield return Rules.SwallowedCancel.At(clause, BugAdvice);
        }
        else if (
            ExpectsTimeout(clause, attempt)
            || (!IsThrownByJob(clause.ExceptionType) && !code.Reach(attempt.Body).Any(MayThrowItself))
        )
        {
            yield return Rules.WrongCatch.At(clause, CatchFor(clause.ExceptionType.Name));
        }
    }

    // HttpClient and a CancellationTokenSource report their timeouts as cancels, so such a block may be meant for either.
    private static string CatchFor(string exception) =>
        exception is nameof(TaskCanceledException) or nameof(OperationCanceledException)
            ? "catch (StepFailedException e) when (e.IsCausedBy<TimeoutException>() || e.IsCausedBy<OperationCanceledException>()) for a timeout, and catch (JobCanceledException) only for the cancel of the job"
            : $"catch (StepFailedException e) when (e.IsCausedBy<{exception}>())";

    /// <summary>
    /// Returns whether a block takes <c>OperationCanceledException</c> for a timeout. It goes on as if the job could, and
    /// no other block gets the failure that a timeout really throws.
    /// </summary>
    private static bool ExpectsTimeout(ICatchClauseOperation clause, ITryOperation attempt) =>
        NameOf(clause.ExceptionType) == "System.OperationCanceledException"
        && !clause.Handler.PartsInFunction().Any(one => one is IThrowOperation)
        && attempt.Catches.All(one => one == clause || !IsThrownByJob(one.ExceptionType));

    // While a call of the block lacks its clean-up, the rule on clean-ups gives this advice too.
    private bool TakesStepsAfterBug(ICatchClauseOperation clause) =>
        CancelCatches.GetsBugs(clause) && code.MayCallJob(clause.Handler) && !new CleanUps(code).Check(clause).Any();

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
