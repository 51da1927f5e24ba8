using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds the variables that the function of a step sets, and that other code of the workflow reads. A replay skips that
/// function, so such a variable would not get its value.
/// </summary>
internal sealed class StepVariables(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        foreach (StepFunction step in StepFunction.Of(operation, code))
        {
            foreach (IOperation write in step.Parts)
            {
                ISymbol? variable = TargetsOf(write, step)
                    .Select(step.WorkflowVariableOf)
                    .FirstOrDefault(one =>
                        one is not null && code.Source.UsesOf(one).Exists(use => IsOtherCode(use, step))
                    );
                if (variable is not null)
                {
                    yield return Rules.StepSetsVariable.At(
                        write,
                        !MayFillCache(write),
                        variable.Name,
                        "a replay skips the step"
                    );
                }
            }
        }
    }

    /// <summary>Returns what an operation changes: directly, in a helper, or through a second reference to an object.</summary>
    private IEnumerable<IOperation?> TargetsOf(IOperation write, StepFunction step)
    {
        // The parts of the step include the methods of the workflow itself, so such a call counts only for its arguments.
        IOperation[] objects = [.. code.Source.ObjectsChangedBy(write, _ => true).Where(one => !IsThis(one))];
        IEnumerable<IOperation?> aliased = objects
            .Select(StartOf)
            .Where(one =>
                one is ILocalReferenceOperation { Type.IsReferenceType: true } && step.WorkflowVariableOf(one) is null
            )
            .Select(one => OriginOf(one) ?? CollectionOf(one));
        return objects.Concat(aliased).Prepend(TargetOf(write));
    }

    /// <summary>Recognizes <c>client ??= new()</c>, and the call of a client that keeps state such as a token.</summary>
    private static bool MayFillCache(IOperation write) =>
        write is ICoalesceAssignmentOperation
        || (
            write is IInvocationOperation { Instance: { } client }
            && !IsThis(client)
            && WorkflowApi.IsAwaitable(write.Type)
        );

    private static IOperation? CollectionOf(IOperation item) =>
        item.Loops()
            .OfType<IForEachLoopOperation>()
            .FirstOrDefault(loop => loop.Locals.Any(one => AreSame(one, SymbolOf(item))))
            ?.Collection;

    private static bool IsOtherCode(IOperation use, StepFunction step) =>
        !step.Parts.Contains(use) && use.Root() is not IConstructorBodyOperation;
}
