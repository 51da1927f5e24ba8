using Loom.Jobs.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Jobs.Analyzers.Code.Variables;
using static Loom.Jobs.Analyzers.Code.WorkflowApi;

namespace Loom.Jobs.Analyzers.Checks;

/// <summary>
/// Finds a step or an undo that reads a variable which may have changed by the time that it runs. An undo runs at the
/// end of the job, so in a <c>for</c> loop each undo would see the counter's last value.
/// </summary>
internal sealed class CapturedVariables(WorkflowCode code)
{
    private const string InputAdvice =
        "Pass it as the step's input, and use that parameter: job.StepAsync(name, value, (value, ct) => ..., undo: (value, ct) => ...)";
    private const string ResultAdvice = "Take the step's result as a parameter: undo: (result, ct) => ...";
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
            yield return Rules.Captured.At(
                place,
                isCertain,
                read.Syntax.ToString(),
                IsResultOf(operation, read) ? ResultAdvice : InputAdvice
            );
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
        from write in WritesOf(variable, PathOf(read))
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

    /// <summary>Widens <c>state</c> to <c>state.Id</c>, because a change of another member does not matter.</summary>
    public static IOperation WithMembers(IOperation value) =>
        value.Parent is IFieldReferenceOperation or IPropertyReferenceOperation { Property.IsIndexer: false }
        && !IsOfDotNet(value.Type)
        && value.Type is not IArrayTypeSymbol
            ? WithMembers(value.Parent)
            : value;

    // A change of a collection need not touch the one element that the step reads.
    private static bool IsSurelyChanged(IOperation read, IOperation write) =>
        TargetOf(write) is not null && !IsElement(read);

    private static bool IsElement(IOperation collection) =>
        collection.Parent is IArrayElementReferenceOperation or IPropertyReferenceOperation { Property.IsIndexer: true }
        && collection.Parent.ChildOperations.First() == collection;

    private IEnumerable<IOperation> WritesOf(ISymbol variable, List<ISymbol> path) =>
        code
            .Source.UsesOf(variable)
            .SelectMany(use => use.AncestorsInFunction().Prepend(use))
            .Where(write => PathsChangedBy(write).Any(changed => Overlap(changed, path)))
            .Where(write => !code.RunsOnlyIn(write, FunctionRole.Step, FunctionRole.Undo, FunctionRole.Transaction));

    private IEnumerable<List<ISymbol>> PathsChangedBy(IOperation write)
    {
        if (
            write is IInvocationOperation call
            && PathOf(call.Instance) is { Count: > 0 } owner
            && code.Source.BodyOf(call.TargetMethod) is { } body
        )
        {
            return body.Descendants()
                .Select(one => PathOf(TargetOf(one)))
                .Where(path => path.FirstOrDefault() is IFieldSymbol or IPropertySymbol)
                .Select(path => owner.Concat(path).ToList());
        }

        return [PathOf(TargetOf(write))];
    }

    private static bool Overlap(List<ISymbol> one, List<ISymbol> other) =>
        one.Count > 0 && one.Zip(other, AreSame).All(isSame => isSame);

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
