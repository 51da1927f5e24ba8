using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds a step or an undo that reads a variable which may have changed by the time that it runs. An undo runs at the
/// end of the job, so in a <c>for</c> loop each undo would see the counter's last value.
/// </summary>
internal sealed class CapturedVariables(WorkflowCode code)
{
    private const string InputAdvice =
        "Pass it as the step's input, and use that parameter: job.StepAsync(name, value, (value, ct) => ..., undo: (value, ct) => ...)";
    private const string ResultAdvice = "Take the step's result as a parameter: undo: (result, ct) => ...";
    private const string ChangeAdvice =
        "Change it in the workflow, and pass only what the step needs as its input: job.StepAsync(name, queue.Dequeue(), (item, ct) => ...)";
    private const string CopyAdvice = "Copy it into a variable that is declared inside the loop, and use the copy";

    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        foreach (
            (IOperation read, bool isCertain) in ChangingReadsOf(operation)
                .OrderByDescending(one => one.IsCertain)
                .Take(1)
        )
        {
            // The read may lie in a method that many steps share, so the finding belongs to the step then.
            IOperation place = operation.Contains(read) ? read : operation;
            yield return Rules.Captured.At(place, isCertain, read.Syntax.ToString(), AdviceFor(operation, read));
        }

        if (
            operation is IDelegateCreationOperation { Target: IAnonymousFunctionOperation lambda }
            && CounterKeptBy(lambda) is { } counter
        )
        {
            yield return Rules.Captured.At(counter, isCertain: false, counter.Syntax.ToString(), CopyAdvice);
        }
    }

    /// <summary>
    /// Returns the expressions in the functions of a step whose values may change before those functions run.
    /// </summary>
    public IEnumerable<(IOperation Read, bool IsCertain)> ChangingReadsOf(IOperation step) =>
        from function in StepFunction.Of(step, code)
        from use in function.Parts
        where SymbolOf(use) is not null && !code.HoldsJob(use.Type) && use.Parent is not INameOfOperation
        let variable = function.WorkflowVariableOf(use)
        where variable is not null
        let read = WithMembers(use)
        from write in WritesOf(PathOf(read))
        where !(IsElement(read) && write is IInvocationOperation { TargetMethod.Name: "Add" })
        where !function.Parts.Contains(write)
        let order = new WriteOrder(code, variable).Of(write, step, function.IsUndo)
        where order != WriteOrder.Timing.Harmless
        select (read, order == WriteOrder.Timing.Later && IsSurelyChanged(read, write));

    /// <summary>
    /// Returns whether an undo reads the variable that gets the result of its own step, which has no input for it.
    /// </summary>
    public bool IsResultOf(IOperation step, IOperation read) =>
        step.AncestorsInFunction()
            .OfType<IAssignmentOperation>()
            .Any(write => Overlap(PathOf(write.Target), PathOf(read)))
        && !StepFunction.Of(step, code).Any(one => !one.IsUndo && Mentions(one.Argument, PathOf(read)[0]));

    /// <summary>Returns whether a step changes a value itself. As an input, only a copy would change.</summary>
    public bool IsChangedBy(IOperation step, IOperation read) =>
        StepFunction.Of(step, code).SelectMany(one => one.Parts).Intersect(code.Source.WritesOf(PathOf(read))).Any();

    private string AdviceFor(IOperation step, IOperation read)
    {
        if (IsResultOf(step, read))
        {
            return ResultAdvice;
        }

        return IsChangedBy(step, read) ? ChangeAdvice : InputAdvice;
    }

    // A change of a collection need not touch the one element that the step reads.
    private static bool IsSurelyChanged(IOperation read, IOperation write) =>
        TargetOf(write) is not null && !IsElement(read);

    private static bool IsElement(IOperation collection) =>
        collection.Parent is IArrayElementReferenceOperation or IPropertyReferenceOperation { Property.IsIndexer: true }
        && collection.Parent.ChildOperations.First() == collection;

    private IEnumerable<IOperation> WritesOf(List<ISymbol> path) =>
        code
            .Source.WritesOf(path)
            .Where(write => !code.RunsOnlyIn(write, FunctionRole.Step, FunctionRole.Undo, FunctionRole.Transaction));

    /// <summary>
    /// Returns the counter of a <c>for</c> loop in a function that is kept for later, as in a list of compensations. An
    /// input would not help there, because it would be read too late as well.
    /// </summary>
    private IOperation? CounterKeptBy(IAnonymousFunctionOperation lambda)
    {
        if (
            lambda.PassedTo() is not { } call
            || !(
                IsJobCall(call, "CommitWithCompletion")
                || (call.TargetMethod.ReturnsVoid && call.TargetMethod.Name != "ForEach" && code.CallsJob(lambda))
            )
        )
        {
            return null;
        }

        IEnumerable<ILocalSymbol> counters = lambda
            .Loops()
            .OfType<IForLoopOperation>()
            .Where(loop => !PathOf(call.Instance).Exists(list => IsDeclaredIn(list, loop)))
            .SelectMany(loop => loop.Locals);
        return counters.SelectMany(code.Source.UsesOf).FirstOrDefault(lambda.Contains);
    }
}
