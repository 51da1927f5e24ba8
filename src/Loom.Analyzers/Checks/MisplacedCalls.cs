using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Checks;

/// <summary>
/// Finds calls of the job in a function that must not make them. At run time they would park the job.
/// </summary>
internal sealed class MisplacedCalls(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (operation is not IDelegateCreationOperation { Target: var function })
        {
            yield break;
        }

        FunctionRole role = code.RoleOf(function);
        if (
            role != FunctionRole.None
            && code.Reach(function).FirstOrDefault(one => IsForbidden(one, role)) is IInvocationOperation call
        )
        {
            // A helper may make the call only for its other callers.
            bool isDirect = function.Contains(call);
            (string place, string advice) = Describe(role);
            yield return Rules.Misplaced.At(
                isDirect ? call : function,
                isCertain: isDirect,
                call.TargetMethod.Name,
                place,
                advice
            );
        }
    }

    private static bool IsForbidden(IOperation call, FunctionRole role) =>
        role is FunctionRole.RaceBranch or FunctionRole.FanOutBranch or FunctionRole.CleanUp
            ? IsJobCall(call, "ContinueAsNewAsync")
            : IsDurableCall(call);

    private static (string Place, string Advice) Describe(FunctionRole role) =>
        role switch
        {
            FunctionRole.SignalHandler => (
                "the handler of a signal",
                "Let the handler put the signal into a queue, and make the call in the workflow after job.WaitUntilAsync"
            ),
            FunctionRole.Condition => (
                "a condition",
                "Make the call before the wait, or poll in a loop with job.DelayAsync"
            ),
            FunctionRole.Step or FunctionRole.Undo or FunctionRole.Transaction => (
                "a step, an undo or a transaction",
                "Make the call in the workflow itself"
            ),
            _ => (
                "a branch or a clean-up",
                "Return from this function, and make the call after the race, fan-out or clean-up"
            ),
        };
}
