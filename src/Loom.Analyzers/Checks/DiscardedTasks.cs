using Loom.Analyzers.Code;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;

namespace Loom.Analyzers.Checks;

/// <summary>Finds the tasks of the job that no code awaits, so that their failure would go unseen.</summary>
internal sealed class DiscardedTasks(WorkflowCode code)
{
    public IEnumerable<Diagnostic> Check(IOperation operation)
    {
        if (operation is IInvocationOperation call && TaskFlow.StartsTasks(call))
        {
            // An await is no remedy in a handler or a condition, so those have their own rule.
            if (
                !new TaskFlow(code.Source).IsAwaited(call)
                && code.MayCallJob(call)
                && !code.RunsOnlyIn(call, FunctionRole.SignalHandler, FunctionRole.Condition)
            )
            {
                yield return Rules.Discarded.At(call, $"the task of {call.TargetMethod.Name}");
            }
        }
        else if (
            (operation.IsFunction() || operation is IMethodBodyOperation)
            && operation.Method() is { IsAsync: true, ReturnsVoid: true }
        )
        {
            yield return Rules.Discarded.At(operation, "an async function that returns void and not Task");
        }
    }
}
