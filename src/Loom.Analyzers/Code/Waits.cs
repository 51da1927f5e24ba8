using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.Operations;
using static Loom.Analyzers.Code.Variables;
using static Loom.Analyzers.Code.WorkflowApi;

namespace Loom.Analyzers.Code;

/// <summary>
/// Tells the awaits during which the handlers of signals run from those of steps and children, during which they do not.
/// </summary>
internal static class Waits
{
    public static bool IsWait(IOperation call) => IsJobCall(call, "WaitUntilAsync", "DelayAsync", "WaitForSignalAsync");

    /// <summary>Returns whether an operation awaits steps or children, and no wait.</summary>
    public static bool AwaitsOnlyWork(this WorkflowCode code, IOperation operation)
    {
        if (operation is not IAwaitOperation { Operation: var task })
        {
            return false;
        }

        List<IOperation> parts = [.. code.Reach(task)];
        return parts.Exists(one => IsJobCall(one, "StepAsync", "CallChildAsync"))
            && !parts.Exists(one => IsWait(one) || code.IsOpaqueCall(one) || IsStoredTask(one));
    }

    /// <summary>Returns whether an operation is an await during which a handler may get signals.</summary>
    public static bool MayRunHandlers(this WorkflowCode code, IOperation operation) =>
        operation is IAwaitOperation && !code.AwaitsOnlyWork(operation);

    /// <summary>Returns whether an operation is a <c>WaitUntilAsync</c> whose condition reads a handler's state.</summary>
    public static bool WaitsFor(this WorkflowCode code, IOperation call, HandlerState state) =>
        IsJobCall(call, "WaitUntilAsync") && code.Reach(call).Any(one => Reads(one, state.Path));

    /// <summary>
    /// Returns whether a wait may be open while a step runs, because the code that leads to the step has branches, or
    /// does not await each task at once.
    /// </summary>
    public static bool MayWaitBeside(this WorkflowCode code, IOperation step) =>
        code.CallsLeadingTo(step)
            .SelectMany(site => code.Reach(site.Root()))
            .Any(one =>
                IsJobCall(one, "RaceAsync", "FanOutAsync")
                || IsTaskCall(one, "WhenAll", "WhenAny", "WhenEach")
                || (
                    one is IInvocationOperation
                    && IsTask(one.Type)
                    && one.Consumer() is not (IAwaitOperation or IReturnOperation)
                )
            );

    /// <summary>Returns an operation and, if it calls a step, the parts of that step's function.</summary>
    public static IEnumerable<IOperation> WithStepFunction(this WorkflowCode code, IOperation operation) =>
        StepFunction.Of(operation, code).Where(one => !one.IsUndo).SelectMany(one => one.Parts).Prepend(operation);

    private static bool IsStoredTask(IOperation part) => SymbolOf(part) is not null && IsTask(part.Type);
}
