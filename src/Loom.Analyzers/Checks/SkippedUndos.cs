using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a catch block that ends the workflow normally after a failure. The job is then done, so none of its undos runs,
/// and the customer stays charged for an order that was never shipped.
/// </summary>
internal sealed class SkippedUndos(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (
            operation is not ICatchClauseOperation { Parent: ITryOperation attempt } clause
            || !GetsFailure(clause)
            || !code.MayCallJob(attempt.Body)
            || StepsWithUndoUpTo(attempt).FirstOrDefault() is not { } step
        )
        {
            return [];
        }

        string name = step.Argument("name")!.Syntax.ToString();
        if (EndsWorkflow(clause.Function(), []) && GivesUp(clause, attempt))
        {
            return [Rules.SkippedUndo.At(clause, name, "throw;")];
        }

        // A finding must lie in the file that is being analyzed.
        return code.BranchesAfter(clause)
            .Where(branch => branch.Syntax.SyntaxTree == clause.Syntax.SyntaxTree)
            .Where(branch => !HasWayOn(clause.Handler) && EndsWorkflow(branch.Function(), []) && GivesUp(branch))
            .Select(branch =>
                Rules.SkippedUndo.At(
                    ReturnsOf(branch).LastOrDefault() ?? branch,
                    name,
                    "throw new JobFailedException(reason);"
                )
            );
    }

    public static IEnumerable<IReturnOperation> ReturnsOf(IOperation block) =>
        block.PartsInFunction().OfType<IReturnOperation>();

    public static bool RunsToItsEnd(IOperation block) =>
        block.SemanticModel!.AnalyzeControlFlow(block.Syntax).EndPointIsReachable;

    // After a cancel, the job is undone whatever its workflow does.
    private static bool GetsFailure(ICatchClauseOperation clause) =>
        IsFailure(clause.ExceptionType)
        || (
            CancelCatches.IsCatchAll(clause.ExceptionType)
            && !((ITryOperation)clause.Parent!).Catches.Any(one => IsFailure(one.ExceptionType) && one.Filter is null)
        );

    private static bool IsFailure(ITypeSymbol type) =>
        NameOf(type) is "Loom.Jobs.StepFailedException" or "Loom.Jobs.JobFailedException";

    private static bool HasUndo(IOperation call) =>
        IsJobCall(call, "StepAsync")
        && ((IInvocationOperation)call).Argument("undo")
            is { ConstantValue.HasValue: false }
                and not IDefaultValueOperation;

    private bool GivesUp(ICatchClauseOperation clause, ITryOperation attempt)
    {
        // An endless loop has its normal end in a timeout. A block that can throw has chosen when to fail, and one whose
        // step has an undo has booked something else.
        ControlFlowAnalysis body = attempt.SemanticModel!.AnalyzeControlFlow(attempt.Body.Syntax);
        bool isEndless =
            body is { EndPointIsReachable: false, ExitPoints.IsEmpty: true }
            && attempt.Body.Operations.LastOrDefault() is ILoopOperation;
        List<IOperation> handler = [.. code.Reach(clause.Handler)];
        if (isEndless || HasWayOn(clause.Handler))
        {
            return false;
        }

        if (!RunsToItsEnd(clause.Handler))
        {
            return ReturnsOf(clause).Any() && !handler.Exists(one => one is IThrowOperation);
        }

        // Nothing tells an apology from a fallback that does the work in another way, so the author must say which it is.
        bool reactsAfterUndo = handler.Exists(IsReaction) && !code.Reach(attempt.Body).Any(HasUndo);
        return ReturnsOf(clause).Any() || (IsLast(attempt) && (MayStopHalfway(attempt) || reactsAfterUndo));
    }

    /// <summary>Returns whether the branch of an <c>if</c> that handles a failure ends its function normally.</summary>
    private bool GivesUp(IOperation branch) =>
        !HasWayOn(branch)
        && !code.Reach(branch).Any(one => one is IThrowOperation)
        && (ReturnsOf(branch).Any() || (IsLast(branch) && code.Reach(branch).Any(IsReaction)));

    private bool HasWayOn(IOperation block) =>
        code.Reach(block).Any(one => HasUndo(one) || IsJobCall(one, "ContinueAsNewAsync"));

    private static bool IsReaction(IOperation call) => IsDurableCall(call) || IsJobCall(call, "SetResult");

    /// <summary>Returns whether a try makes a further call after a step with an undo, and so is one saga.</summary>
    private bool MayStopHalfway(ITryOperation attempt) =>
        code.Reach(attempt.Body).Where(IsDurableCall).SkipWhile(one => !HasUndo(one)).Skip(1).Any()
        || attempt.Body.Descendants().Any(one => one is ILoopOperation && code.Reach(one).Any(HasUndo));

    private bool IsLast(IOperation statement) =>
        !statement.Loops().Any()
        && !statement
            .StatementsAfter()
            .Where(one => !one.IsFunction())
            .Any(one => code.MayCallJob(one) || one.PartsInFunction().Any(part => part is IThrowOperation));

    /// <summary>Returns whether a function is the workflow, or a helper that the workflow calls as its last act.</summary>
    private bool EndsWorkflow(IOperation function, HashSet<IOperation> seen)
    {
        if (WorkflowCode.IsStart(function))
        {
            return true;
        }

        List<IOperation> callers = code.CallersOf(function);
        return seen.Add(function)
            && callers.Count > 0
            && callers.TrueForAll(call =>
                call.Consumer() is IReturnOperation or IAwaitOperation { Parent: IExpressionStatementOperation }
                && IsLast(call)
                && EndsWorkflow(call.Function(), seen)
            );
    }

    private IEnumerable<IInvocationOperation> StepsWithUndoUpTo(ITryOperation attempt) =>
        code.CallsLeadingTo(attempt)
            .SelectMany(site => site.Preceding().OfType<IInvocationOperation>())
            .Prepend<IOperation>(attempt.Body)
            .SelectMany(part => code.Reach(part))
            .Where(HasUndo)
            .Cast<IInvocationOperation>();
}
