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
                IOperation? target = TargetOf(write);
                if (
                    step.WorkflowVariableOf(target) is { } variable
                    && code.Source.UsesOf(variable).Exists(use => IsOtherCode(use, step))
                )
                {
                    yield return Rules.StepSetsVariable.At(write, variable.Name, "a replay skips the step");
                }
            }
        }
    }

    private static bool IsOtherCode(IOperation use, StepFunction step) =>
        !step.Parts.Contains(use) && use.Root() is not IConstructorBodyOperation;
}
